using Orchestrator.Contracts;
using Orchestrator.Control.Access;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Recovery;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Builds the store changes for backup API requests. Create a new instance for each commit attempt.</summary>
/// <param name="name">a volume name, or a name template such as <c>db-{{.Task.Slot}}</c> that covers one volume per
/// replica; empty for the cluster state. A policy's <c>Volume</c> has the same forms</param>
internal sealed class BackupWrites(ManagerContext manager, StateSnapshot state, string name)
{
    private const int MaxPoliciesPerNamespace = 1000;

    private readonly BackupCatalog _catalog = new(state);
    private readonly DateTimeOffset _now = manager.Time.GetUtcNow();
    private readonly string _ns = manager.Namespace;

    private BackupPolicy? StoredPolicy =>
        state.All(StoredKinds.BackupPolicies).GetValueOrDefault(BackupPolicy.KeyOf(_ns, name));

    /// <summary>The name under which backups are recorded: the volume's name or, if the policy dumps only one replica
    /// of a database, the policy's name template.</summary>
    private string BackupName => field ??= _catalog.BackupNameOf(_ns, name);

    /// <summary>The runs (backups and restores) of the volume, or of a template's volumes. Oldest first.</summary>
    public IEnumerable<BackupRun> Runs => _catalog.Runs.SelectMany(runs => runs)
        .Where(run => run.Volume == BackupName || SlotTemplates.Matches(name, run.Volume))
        .OrderBy(run => run.Meta.CreatedAt);

    public BackupPolicy Policy => _catalog.PolicyOf(_ns, name) ?? throw ApiException.Missing(
        $"{BackupCatalog.Describe("", name)} has no backup policy: give a repository and its password with "
        + "--repository and --password-secret");

    /// <summary>Authorizes a repository that the caller supplies, and checks that its secrets exist.</summary>
    public BackupRepository Authorize(BackupRepository repository)
    {
        if (repository.IsFolder)
            manager.Require(
                new(Verb.Use, HostPermissions.Mount), "a repository in a folder is accessed as root on the node");
        manager.Require(new(Verb.Create, "service"), "naming a secret can reveal it to the repository's server");
        RepositorySecrets.Resolve(state, _ns, repository);
        return repository;
    }

    public IEnumerable<Change> SetPolicy(BackupPolicyDto dto)
    {
        if (name.Length > 0)
            BackupRequests.VolumeName(_ns, name);
        var old = StoredPolicy;
        var settings = BackupRequests.Settings(WithStoredCommandDefaults(dto), name);
        if (settings is { DumpsOneReplica: true } or { RestoreCommand.IsEmpty: false }) // needs version 0.4 managers
            ClusterFormat.Require(manager, Formats.DataSafety, "restore commands and backups of one member");
        var stack = dto.Stack is { Length: > 0 } declared ? ValidateStack(declared) : old?.Stack ?? "";
        var (cron, zone) = (dto.Schedule?.Trim() ?? "", dto.TimeZone ?? "");
        BackupRequests.CheckSchedule(cron, zone, _now);
        Authorize(settings.Repository);
        if (old is null
            && state.All(StoredKinds.BackupPolicies).StartingWith($"{_ns}/").Count() >= MaxPoliciesPerNamespace)
            throw ApiException.Conflict($"the limit of {MaxPoliciesPerNamespace} backup policies is reached");
        if (old is not null && old.Namespace != _ns)
            throw ApiException.Conflict("the policy uses the secrets of another namespace: add --namespace "
                + $"{Namespaces.FromStored(old.Namespace)}, or remove the policy first");
        var keepsSchedule = old is not null && (old.Schedule, old.TimeZone) == (cron, zone);
        var policy = new BackupPolicy
        {
            Volume = name, Namespace = _ns, Meta = old?.Meta.Touched(_now) ?? ObjectMeta.New(_now),
            Settings = settings with { CommandAccess = settings.Command.IsEmpty ? [] : PrivilegesOf(dto, settings) },
            Stack = stack, Schedule = cron, TimeZone = zone,
            IsAdopted = old is not null && (old.IsAdopted || old.Stack != stack), // existed before a stack declared it
            ScheduleSetAt = keepsSchedule ? old!.ScheduleSetAt : _now,
            ScheduledUntil = keepsSchedule ? old!.ScheduledUntil : _now, // like a CronJob's lastScheduleTime
            Overdue = old?.Overdue ?? [], Checks = old?.Checks ?? [],
            Passphrase = name.Length > 0 ? "" : Passphrases.ValidateNew(dto.Passphrase ?? old?.Passphrase),
        };
        var secrets = settings.Repository.Secrets().Select(secret => state.In(_ns).SecretNamed(secret)!);
        var secretsUnchanged = secrets.DistinctBy(secret => secret.Id).Select(Change.Precondition);
        return [old is null ? Change.Create(policy) : Change.Update(policy), .. secretsUnchanged];
    }

    /// <summary>Also cancels the policy's backups and deletes their history. Existing snapshots are kept.</summary>
    public IEnumerable<Change> RemovePolicy()
    {
        var policy = StoredPolicy ?? throw ApiException.Missing(_catalog.PolicyOf(_ns, name) is { } template
            ? $"volume {name} is covered by the policy of {template.Volume}: remove that one"
            : $"{BackupCatalog.Describe("", name)} has no backup policy");
        return _catalog.Remove(policy);
    }

    /// <param name="acceptsData">the user confirms that the volume was emptied or replaced on purpose</param>
    /// <returns>one run per volume; a manual run that has not reached its Saving phase is reused</returns>
    public BackupRun[] Start(bool acceptsData)
    {
        if (acceptsData)
            ClusterFormat.Require(manager, Formats.DataSafety, "backups with --accept");
        var policy = Policy;
        var volumes = _catalog.VolumesOf(policy).Where(volume => name == policy.Volume || volume == BackupName)
            .ToArray();
        if (volumes.Length == 0)
            throw VolumeErrors.NotFound(name);
        return [.. volumes.Select(volume => PendingRun(volume) ?? NewRun(volume))];

        BackupRun? PendingRun(string volume) => _catalog.BackupsOf(policy.Namespace, volume).FirstOrDefault(run =>
            run is { IsManual: true, Error.Length: 0, Phase: < BackupPhase.Saving }
            && (run.AcceptsData || !acceptsData));

        BackupRun NewRun(string volume) => BackupScheduler.NewRun(policy, volume, manager.Ids.Next(), _now)
            with { IsManual = true, AcceptsData = acceptsData };
    }

    public IEnumerable<Change> Cancel()
    {
        var unfinished = Runs.Where(run => !run.IsFinished).ToArray();
        if (unfinished.Length == 0)
            throw ApiException.Conflict($"no backup or restore of {BackupCatalog.Describe("", name)} is in progress");
        return unfinished.Where(run => run.Error.Length == 0).Select(
            run => Change.Update(run with { Error = "cancelled", IsCancelled = state.Format >= Formats.Version05 }));
    }

    /// <summary>A policy with a dump command keeps its stored command settings if the request omits them.</summary>
    private BackupPolicyDto WithStoredCommandDefaults(BackupPolicyDto dto)
    {
        if (StoredPolicy?.Settings is not { } stored || dto is not ({ Consistency: "command" } or { Command: [_, ..] }))
            return dto;
        return dto with
        {
            Command = dto.Command ?? stored.Command,
            RestoreCommand = dto.RestoreCommand ?? stored.RestoreCommand,
            Members = dto.Members ?? (stored.DumpsOneReplica ? "one" : "all"), // which replicas to dump
        };
    }

    /// <summary>The host permissions and service accounts of the user who set the dump and restore commands, which
    /// limit those commands. If different users have set the two commands, the intersection applies.</summary>
    private ImmutableArray<string> PrivilegesOf(BackupPolicyDto dto, BackupSettings settings)
    {
        // An unchanged command is authorized too, because the caller decides where its output goes.
        var access = CommandAuthorization.Authorize(manager, state, name);
        var setsAllCommands = dto.Command is not null
            && (dto.RestoreCommand is not null || settings.RestoreCommand.IsEmpty);
        if (setsAllCommands)
            return access;
        var storedAccess = StoredPolicy!.Settings.CommandAccess; // that of the user who set the stored commands
        var setsNoCommand = dto is { Command: null, RestoreCommand: null or [] };
        if (setsNoCommand || access.Contains(BackupSettings.AnyAccess))
            return storedAccess;
        return storedAccess.Contains(BackupSettings.AnyAccess) ? access : [.. storedAccess.Intersect(access)];
    }

    /// <summary>Checks a policy that a stack declares, in a Compose file or on a PersistentVolumeClaim.</summary>
    private string ValidateStack(string stack)
    {
        ClusterFormat.Require(manager, Formats.DataSafety, "backup policies in stacks and claims");
        TextChecks.NoControls("the stack", stack);
        if (name.Length == 0 || stack.Length > BackupRequests.MaxNameLength)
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
