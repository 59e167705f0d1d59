using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.ServiceNames;
using Orchestrator.Manager.Api.Services.Specs;
using static Orchestrator.Manager.Api.Deployments.ObjectWrite;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Turns the changes of one namespace into writes, in the preferred order.</summary>
internal sealed class StackWrites
{
    private const string Administrator = "Ask an administrator to apply it.";

    private readonly ApiContext _api;
    private readonly StackChanges _changes;
    private readonly List<PlannedWrite> _all;
    private readonly Dictionary<string, List<int>> _indexes = new(StringComparer.OrdinalIgnoreCase); // by kind and name

    /// <param name="all">the writes of the whole deployment, to which this namespace's are appended</param>
    public StackWrites(ApiContext api, StackChanges changes, List<PlannedWrite> all)
    {
        (_api, _changes, _all) = (api, changes, all);
        var start = all.Count;
        AddNamespace();
        foreach (var network in changes.Desired.Networks)
            AddNetwork(network);
        AddServiceNames(areNew: true);
        changes.Files.FindAll(file => file.Action != StackChangeDto.None).ForEach(AddFile);
        foreach (var file in changes.Files.Where(file => file.IsAdopted)) // stores no new version
            Add(new(new RotateFile(file.Kind, file.Name, file.Desired!, Deferred: []), Caller, file.Name)
            {
                Tolerates = IsForbidden,
            });
        var early = ReplacedWriters();
        early.ForEach(removal => AddRemoval(removal, WritePhase.Change));
        AddPins();
        // Tasks resolve these DNS names as soon as they start.
        AddServiceNames(areNew: false);
        AddServices();
        // The table is limited to what the caller may record, so its route's permission is waived.
        if (PathTableChange.Of(changes) is { } table)
            Add(new(new RecordPaths(changes.Stack, table), Caller.Local.In(changes.Name), "project paths"));
        // The validation of a policy depends on the secrets and services.
        int[] validated = [.. Enumerable.Range(start, all.Count - start).Where(index => all[index]
            is { Service: not null } or { Operation: (CreateFile or RotateFile) and { Kind: StackChangeDto.Secret } })];
        foreach (var backup in changes.Backups.Where(change => change.IsChange))
        {
            var write = Shown(new SetBackupPolicy(backup.Desired), backup.Planned.Location);
            write.Change!.Action = backup.Current is null ? StackChangeDto.Create : StackChangeDto.Update;
            write.Change.Fields = backup.Fields;
            Add(write with { After = validated });
        }
        foreach (var removal in changes.Removals.Except(early).OrderBy(one => one.Kind != StackChangeDto.BackupPolicy))
            AddRemoval(removal, IsFile(removal.Kind) ? WritePhase.Finish : WritePhase.Prune);
        Indexes = [.. Enumerable.Range(start, all.Count - start)];
    }

    public HashSet<int> Indexes { get; }

    private Caller Caller => _changes.Manager.Caller;

    private static bool IsFile(string kind) => kind is StackChangeDto.Secret or StackChangeDto.Config;

    private static bool IsForbidden(ApiException error) => error.Status == StatusCodes.Status403Forbidden;

    /// <summary>The indexes of the writes to these objects so far, except for removals.</summary>
    private IEnumerable<int> Earlier(string kind, IEnumerable<string?> names) =>
        names.SelectMany(name => _indexes.GetValueOrDefault($"{kind} {name}") ?? []);

    /// <summary>A write that the plan lists as a change.</summary>
    private PlannedWrite Shown(ObjectWrite write, string? location = null) =>
        new(write, Caller, StackChanges.At(location, $"{write.Kind.Replace('-', ' ')} {write.Name}"))
        {
            Change = new() { Kind = write.Kind, Name = write.Name, Action = write.Action },
        };

    private void Add(PlannedWrite write)
    {
        _all.Add(write with { After = [.. Earlier(StackChangeDto.Namespace, [_changes.Name]).Union(write.After)] });
        var key = $"{write.Operation.Kind} {write.Name}";
        if (write.Operation is not Removal)
            _indexes[key] = [.. _indexes.GetValueOrDefault(key) ?? [], _all.Count - 1];
    }

    private void AddNamespace()
    {
        var (quota, stored) = (_changes.Desired.Quota, _changes.Row?.Quota);
        var changed = new QuotaDto
        {
            NanoCpus = Changed(quota?.NanoCpus, stored?.NanoCpus),
            MemoryBytes = Changed(quota?.MemoryBytes, stored?.MemoryBytes),
            Tasks = Changed(quota?.Tasks, stored?.Tasks),
            Ports = Changed(quota?.Ports, stored?.Ports),
        };
        if (!_changes.IsNew && changed == new QuotaDto())
            return;
        var spec = new NamespaceDto { Name = _changes.Name, Quota = changed };
        var write = _changes.IsNew
            ? Shown(new CreateNamespace(spec))
            : Shown(new UpdateNamespace(spec)) with { Explain = ExplainApplied };
        write.Change!.Summary = _changes.IsNew ? null : "quota changed";
        Add(write with { Caller = _changes.RequestCaller }); // the namespace may not exist yet

        static long? Changed(long? desired, long? limit) => desired == (limit ?? -1) ? null : desired;
    }

    private (int, string?) ExplainApplied(ApiException error) =>
        (error.Status, _changes.Stack == StackLabels.Applied && IsForbidden(error) ? Administrator : null);

    private void AddNetwork(DesiredNetworkDto planned)
    {
        var stored = _changes.State.NetworkNamed(planned.Name) is { } one && one.Spec.Name == planned.Name ? one : null;
        if (planned.Spec is not { } spec || (stored is not null && (planned.Shared || IsCurrent(stored))))
            return;
        if (planned.Shared)
            spec.Labels = Wire.Strings(spec.Labels).SetItem(StackLabels.SharedNetwork, "true");
        var write = Shown(new SetNetwork(_api, planned.Name, spec, IsNew: stored is null), planned.Location);
        write.Change!.Action = stored is null ? StackChangeDto.Create : StackChangeDto.Update;
        Add(write);

        bool IsCurrent(SwarmNetwork network)
        {
            planned.Spec!.Attachable = planned.AttachableByDefault ? network.Spec.Attachable : planned.Spec.Attachable;
            return Canonical.Same(network.Spec, StackNetworkWrites.SpecOf(network, planned.Spec));
        }
    }

    private void AddServiceNames(bool areNew)
    {
        foreach (var planned in _changes.Desired.ServiceNames)
        {
            var (spec, stored) = (planned.Spec, _changes.State.Named(StoredKinds.ServiceNames, planned.Spec.Name!));
            var current = stored is null ? null : ServiceNameMapper.SpecOf(_changes.State, stored);
            if (areNew != (current is null) || (current is not null && ServiceNameRules.AreSame(spec, current)))
                continue;
            var write = Shown(areNew ? new CreateServiceName(spec) : new UpdateServiceName(spec), planned.Location);
            write.Change!.Fields = current is null ? null : FieldChanges.Between(current, spec);
            Add(write with { After = [.. Earlier(StackChangeDto.Network, [spec.Network])] });
        }
    }

    private void AddFile(FileChange file)
    {
        var spec = file.Desired!;
        if (file.IsRotation)
            spec.Templating ??= new() { Name = "" }; // a new version inherits omitted fields
        // A service that waits for a job is updated after it. One that the deployment omits keeps its version.
        var omitted = _changes.Deployed.Select(one => one.Spec.Name).Except(_changes.Services.Select(one => one.Name));
        var deferred = _changes.Services.Where(service => service.AwaitedJobs.Any() && file.IsUsedBy(service.Current))
            .Select(service => service.Name).Concat(_changes.Document.Only is null ? [] : omitted);
        var write = Shown(
            file.Current is null ? new CreateFile(file.Kind, file.Name, spec)
            : file.IsRotation ? new RotateFile(file.Kind, file.Name, spec, [.. deferred])
            : new UpdateFile(file.Kind, file.Name, spec),
            file.Planned.Location);
        write.Change!.Summary = file.Current is null ? null : file.IsRotation ? "content changed" : "labels changed";
        Add(spec.Labels?.GetValueOrDefault(AppliedLabels.Origin) is { } origin // it stores an applied manifest
            ? write with { Subject = origin, Explain = ExplainApplied }
            : write with { Explain = error => ExplainFile(file, error) });
    }

    /// <summary>Infers the cause of a general failure from the kind of file. For a secret with a driver, the assumed
    /// cause is a plugin that is not enabled. For a certificate, it is a deployed domain that the new one omits.
    /// </summary>
    private (int, string?) ExplainFile(FileChange file, ApiException error)
    {
        if (error.Status != StatusCodes.Status400BadRequest)
            return (error.Status, null);
        if (file.Desired!.Driver is not null)
            return (StatusCodes.Status404NotFound, null);
        return _changes.Services.Exists(change => GatewayOptions.Certificates.Read(change.Current?.Labels)
            .Contains(file.Name, StringComparer.OrdinalIgnoreCase))
            ? (StatusCodes.Status409Conflict,
                "To change domains together with their certificate, give the secret a new name.")
            : (error.Status, null);
    }

    /// <summary>Pruned services that must stop first, because another one takes over writing their data.</summary>
    private List<RemovalDto> ReplacedWriters()
    {
        var newWriters = new WriterHandover<ServiceSpecDto>(
            _changes.Services.Select(change => (change.Current, change.Desired)), WrittenVolumes);
        return _changes.Removals.FindAll(removal => removal.Kind == StackChangeDto.Service
            && _changes.State.ServiceNamed(removal.Name) is { } service
            && newWriters.Replaces(_changes.SpecOf(service)));

        static IEnumerable<string> WrittenVolumes(ServiceSpecDto? spec) =>
            from mount in spec?.Mounts() ?? []
            where mount is { ReadOnly: false, Source.Length: > 0 } && !mount.IsScratch()
            select mount.Source!.TrimEnd('/');
    }

    private void AddRemoval(RemovalDto removal, WritePhase phase)
    {
        var write = Shown(RemovalOf(removal.Kind, removal.Name, retainsFile: true)) with { Phase = phase };
        if (write.Operation is not RemoveFile { FileKind: var kind })
        {
            Add(write with { Subject = $"removing {write.Subject}" });
            return;
        }
        var labels = _changes.MayRead(kind.Name) ? kind.Named(_changes.State, removal.Name)?.Labels : null;
        var origin = labels?.GetValueOrDefault(AppliedLabels.Origin);
        Add(write with
        {
            Subject = origin ?? StackChanges.OriginOf(labels) ?? removal.Name,
            Explain = origin is null ? null : ExplainApplied,
            // Earlier specs may still refer to the file, so that a failed update can be rolled back. The error lists
            // the services whose current specs use it, which make it a real conflict.
            Tolerates = error =>
                error is { Code: ErrorCodes.InUse, ConflictsWith: null } && _changes.Services.Count > 0,
        });
    }

    /// <summary>Ties each service with bind mounts to the node that has its data, unless no service changes.</summary>
    private void AddPins()
    {
        if (_changes.Document.BoundPaths is not { Paths.Count: > 0 } paths
            || !(_changes.Files.Exists(file => file.IsRotation) || _changes.Services.Exists(Differs)
                || paths.Paths.Keys.Any(IsUnused)))
            return;
        paths = paths with { Services = [.. _changes.Services.Select(change => change.Desired)] };
        Add(new(new BindPaths(_api, _changes.Stack, paths), Caller, "bind mounts") { Tolerates = IsForbidden });
    }

    /// <summary>No task could mount the path, and its files may have been copied to another node since.</summary>
    private bool IsUnused(string path) =>
        PathCopies.Around(_changes.State, _changes.Manager.Namespace, MountSources.Normalize(path))
            .Any(copy => !copy.IsCreated);

    private bool Differs(ServiceChange change)
    {
        try
        {
            return change.Stored is null || change.Resumes || new WriteRunner(_changes.Manager, default)
                .Compare(change.Desired, isDeployment: true).ToDto(warnings: null).Changes.Count > 0;
        }
        catch (ApiException)
        {
            return true; // it needs an object that does not exist yet
        }
    }

    /// <summary>Two services cannot swap domains directly, so one first moves its routes to a temporary path.</summary>
    private void AddServices()
    {
        var parked = DomainSwaps.Park([.. _changes.Services.Select(
            change => new DomainSwaps.Update(change.Name, change.Current?.Labels, change.Desired.Labels))]);
        foreach (var change in _changes.Services)
        {
            if (parked.TryGetValue(change.Name, out var domains))
            {
                var labels = change.Stored!.Spec.Labels.SetItem(GatewayOptions.Domains.Label, domains);
                var spec = ServiceSpecMapper.ToDto(_changes.State.ScaledSpecOf(change.Stored)) with { Labels = labels };
                Add(new(new UpdateService(spec, IsDeployment: false, IsForced: false), Caller, change.Name));
            }
            // The caller must not learn whether credentials equal the stored ones.
            var isForced = change.Resumes || change.RegistryAuth is not null;
            ServiceWrite write = change.Stored is null
                ? new CreateService(change.Desired, change.Planned.MayFinish, _changes.Document.Placement)
                : new UpdateService(change.Desired, IsDeployment: true, isForced)
                {
                    ShowsValues = _changes.Document.ShowValues,
                };
            Add(Shown(write with { RegistryAuth = change.RegistryAuth }) with
            {
                Service = change, Subject = StackChanges.At(change.Planned.Location, change.Subject),
                After = [.. PrerequisitesOf(change)],
            });
        }
    }

    private IEnumerable<int> PrerequisitesOf(ServiceChange change) =>
    [
        // A rotation updates every service that uses the secret or config, even one that is about to drop it.
        .. Earlier(StackChangeDto.Secret, change.Current?.SecretNames() ?? [])
            .Concat(Earlier(StackChangeDto.Config, change.Current?.ConfigNames() ?? []))
            .Where(index => _all[index].Operation is RotateFile),
        .. Earlier(StackChangeDto.Service, [change.Name]),
        .. Earlier(StackChangeDto.Network, (change.Desired.TaskTemplate!.Networks ?? []).Select(one => one.Target)),
        .. WritePrerequisites
            .OfService(change.Desired.Labels, change.Desired.SecretNames(), change.Desired.ConfigNames())
            .SelectMany(needed => Earlier(needed.Kind, [needed.Name])),
    ];
}
