using Orchestrator.Control.Backups;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Recovery;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Builds the store changes for backup API requests. Create a new instance for each commit attempt.</summary>
/// <remarks>The API calls a replica of a database a "member".</remarks>
/// <param name="name">the name of a <see cref="BackupSubject"/></param>
internal sealed class BackupWrites(ManagerContext manager, StateSnapshot state, string name)
{
    private const int MaxPoliciesPerNamespace = 1000;

    private readonly BackupSubject _subject = new(state, manager.Namespace, name);
    private readonly DateTimeOffset _now = manager.Time.GetUtcNow();
    private readonly string _ns = manager.Namespace;

    public BackupPolicy Policy => _subject.Policy;

    private BackupPolicy? StoredPolicy => state.BackupPolicyNamed(_ns, name);

    public static Task SetPolicyAsync(ManagerContext manager, string name, BackupPolicyDto dto, CancellationToken ct) =>
        manager.CommitAsync(state => new BackupWrites(manager, state, name).SetPolicy(dto), ct);

    public static Task RemovePolicyAsync(ManagerContext manager, string name, CancellationToken ct) =>
        manager.CommitAsync(state => new BackupWrites(manager, state, name).RemovePolicy(), ct);

    public IEnumerable<Change> SetPolicy(BackupPolicyDto dto)
    {
        var policy = ReadPolicy(dto);
        var secrets = policy.Settings.Repository.Secrets().Select(secret => state.In(_ns).SecretNamed(secret)!);
        var secretsUnchanged = secrets.DistinctBy(secret => secret.Id).Select(Change.Precondition);
        var write = StoredPolicy is { } old ? Change.Update(WithHistoryOf(old, policy)) : Change.Create(policy);
        var earlier = _subject.Catalog.PolicyOf(_ns, name); // may be that of a template
        return [write, .. secretsUnchanged, .. KnownRepositories.AfterPolicyChange(state, earlier, policy, _now)];
    }

    /// <summary>Also cancels the policy's backups and deletes their history. Existing snapshots are kept.</summary>
    public IEnumerable<Change> RemovePolicy()
    {
        var policy = StoredPolicy ?? throw ApiException.Missing(_subject.Catalog.PolicyOf(_ns, name) is { } template
            ? $"volume {name} is covered by the policy of {template.Volume}: remove that one"
            : $"{_subject.Description} has no backup policy");
        return _subject.Catalog.Remove(policy);
    }

    /// <param name="acceptsData">the user confirms that the volume was emptied or replaced on purpose</param>
    /// <returns>one run per volume; a manual run that has not reached its Saving phase is reused</returns>
    public BackupRun[] Start(bool acceptsData)
    {
        BackupAuthorization.Files(manager, name);
        var policy = Policy;
        var volumes = _subject.Catalog.VolumesOf(policy)
            .Where(volume => name == policy.Volume || volume == _subject.RunVolume).ToArray();
        if (volumes.Length == 0)
            throw VolumeErrors.NotFound(name);
        return [.. volumes.Select(volume => PendingRun(volume) ?? NewRun(volume))];

        BackupRun? PendingRun(string volume) => _subject.Catalog.BackupsOf(policy.Namespace, volume).FirstOrDefault(
            run => run is { IsManual: true, Error.Length: 0, Phase: < BackupPhase.Saving }
                && (run.AcceptsData || !acceptsData));

        BackupRun NewRun(string volume) => BackupScheduler.NewRun(policy, volume, manager.Ids.Next(), _now)
            with { IsManual = true, AcceptsData = acceptsData };
    }

    public IEnumerable<Change> Cancel()
    {
        var unfinished = _subject.Runs.Where(run => !run.IsFinished).ToArray();
        if (unfinished.Length == 0)
            throw ApiException.Conflict($"no backup or restore of {_subject.Description} is in progress");
        return unfinished.Where(run => run.Error.Length == 0).Select(
            run => Change.Update(run with { Error = "cancelled", IsCancelled = true }));
    }

    /// <summary>Validates and authorizes the request.</summary>
    private BackupPolicy ReadPolicy(BackupPolicyDto dto)
    {
        if (!_subject.IsCluster)
            BackupRequests.VolumeName(_ns, name);
        BackupAuthorization.Files(manager, name);
        var old = StoredPolicy;
        dto = RequestedPreset.Resolve(dto, old?.Settings);
        var completed = WithStoredCommandDefaults(dto);
        var settings = BackupRequests.Settings(completed, name) with
        {
            Preset = completed.Dump ?? "",
            SkipsRestoreTest = !dto.RestoreTest ?? old?.Settings.SkipsRestoreTest ?? false,
        };
        var stack = dto.Stack is { Length: > 0 } declared ? ValidateStack(declared) : old?.Stack ?? "";
        var (cron, zone) = (dto.Schedule?.Trim() ?? "", dto.TimeZone ?? "");
        BackupRequests.CheckSchedule(cron, zone, _now);
        BackupAuthorization.Repository(manager, state, settings.Repository);
        if (old is null
            && state.All(StoredKinds.BackupPolicies).StartingWith($"{_ns}/").Count() >= MaxPoliciesPerNamespace)
            throw ApiException.Conflict($"the limit of {MaxPoliciesPerNamespace} backup policies is reached");
        if (old is not null && old.Namespace != _ns)
            throw ApiException.Conflict("the policy uses the secrets of another namespace: add --namespace "
                + $"{Namespaces.FromStored(old.Namespace)}, or remove the policy first");
        return new BackupPolicy
        {
            Volume = name, Namespace = _ns, Meta = ObjectMeta.New(_now),
            Settings = settings with { CommandAccess = settings.Command.IsEmpty ? [] : CommandAccessOf(dto, settings) },
            Stack = stack, Schedule = cron, TimeZone = zone, ScheduleSetAt = _now, ScheduledUntil = _now,
            Passphrase = _subject.IsCluster ? Passphrases.ValidateNew(dto.Passphrase ?? old?.Passphrase) : "",
        };
    }

    private BackupPolicy WithHistoryOf(BackupPolicy old, BackupPolicy next)
    {
        if ((old.Schedule, old.TimeZone) == (next.Schedule, next.TimeZone)) // like a CronJob's lastScheduleTime
            next = next with { ScheduleSetAt = old.ScheduleSetAt, ScheduledUntil = old.ScheduledUntil };
        return next with
        {
            Meta = old.Meta.Touched(_now), Overdue = old.Overdue, Checks = old.Checks, RestoreTests = old.RestoreTests,
            IsAdopted = old.IsAdopted || old.Stack != next.Stack, // it existed before a stack declared it
        };
    }

    /// <summary>A policy with a dump command keeps its stored command settings if the request omits them.</summary>
    private BackupPolicyDto WithStoredCommandDefaults(BackupPolicyDto dto)
    {
        if (StoredPolicy?.Settings is not { } stored || dto is not ({ Consistency: "command" } or { Command: [_, ..] }))
            return dto;
        var keepsBoth = dto is { Command: null, RestoreCommand: null };
        var kept = keepsBoth ? stored : stored.WithCurrentCommands(); // half of a preset is no longer corrected
        return dto with
        {
            Dump = keepsBoth ? stored.PresetName() : dto.Dump,
            Command = dto.Command ?? kept.Command,
            RestoreCommand = dto.RestoreCommand ?? kept.RestoreCommand,
            Members = dto.Members ?? (stored.DumpsOneReplica ? "one" : "all"), // which replicas to dump
        };
    }

    /// <summary>The dump and restore commands are limited to the access of the user who set them. A request may omit
    /// either command to keep the stored one. If the two then have different authors, both limits apply.</summary>
    private ImmutableArray<string> CommandAccessOf(BackupPolicyDto dto, BackupSettings settings)
    {
        // An unchanged command is authorized too, because the caller decides where its output goes.
        var callerAccess = BackupAuthorization.Command(manager, state, name);
        var keepsRestoreCommand = dto.RestoreCommand is null && !settings.RestoreCommand.IsEmpty;
        if (dto.Command is not null && !keepsRestoreCommand)
            return callerAccess;
        var storedAccess = StoredPolicy!.Settings.CommandAccess;
        var setsCommand = dto.Command is not null || dto.RestoreCommand is [_, ..];
        return setsCommand ? Intersect(storedAccess, callerAccess) : storedAccess;
    }

    private static ImmutableArray<string> Intersect(ImmutableArray<string> first, ImmutableArray<string> second)
    {
        if (second.Contains(BackupSettings.AnyAccess))
            return first;
        return first.Contains(BackupSettings.AnyAccess) ? second : [.. first.Intersect(second)];
    }

    /// <summary>Checks a policy that a stack declares, in a Compose file or on a PersistentVolumeClaim.</summary>
    private string ValidateStack(string stack)
    {
        TextChecks.NoControls("the stack", stack);
        if (_subject.IsCluster || stack.Length > BackupRequests.MaxNameLength)
            throw ApiException.Bad("invalid stack: expected the name of a stack, in the policy of a volume");
        if (StoredPolicy is { Stack.Length: > 0 } old && old.Stack != stack)
            throw ApiException.Conflict($"the policy belongs to stack {old.Stack}: declare it in one stack only, or "
                + $"first remove it with swarmnet volume backup --rm {BackupCatalog.Arguments(_ns, name)}");
        if (new StackObjects(state, stack).Services.SelectMany(service => service.Spec.Template.AllMounts())
            .Any(mount => SlotTemplates.Normalize(mount.Source) == name && !VolumeMounts.IsLocal(mount)))
            throw ApiException.Bad("only local volumes can be backed up: remove the policy, or the volume's driver");
        return stack;
    }
}
