using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.ServiceNames;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Turns the changes of one namespace into API requests, in the preferred order.</summary>
internal sealed class StackWrites
{
    private const string Administrator = "Ask an administrator to apply it.";

    private readonly StackChanges _changes;
    private readonly List<PlannedWrite> _all;
    private readonly Dictionary<string, int> _indexes = new(StringComparer.OrdinalIgnoreCase); // by action and name

    /// <param name="all">the requests of the whole deployment, to which this namespace's are appended</param>
    public StackWrites(StackChanges changes, List<PlannedWrite> all)
    {
        (_changes, _all) = (changes, all);
        var start = all.Count;
        AddNamespace();
        foreach (var network in changes.Desired.Networks)
            AddNetwork(network);
        AddServiceNames(areNew: true);
        changes.Files.FindAll(file => file.Action != StackChangeDto.None).ForEach(AddFile);
        foreach (var file in changes.Files.Where(file => file.IsAdopted)) // stores no new version
            Add($"rotate {file.Kind.Name}", file.Name, Json(file.Desired!, WireJson.Default.TaskFileSpecDto), file.Name)
                .Tolerates = IsForbidden;
        var early = ReplacedWriters();
        early.ForEach(removal => AddRemoval(removal, DeploymentPhases.Change));
        AddPins();
        // Tasks resolve these DNS names as soon as they start.
        AddServiceNames(areNew: false);
        AddServices();
        if (PathTableChange.Of(changes) is { } table)
            Add("record paths", changes.Stack, Json(table, PathJson.Wire.PathTableDto), "project paths")
                .IsAuthorized = true;
        // The validation of a policy depends on the secrets and services.
        int[] validated = [.. Enumerable.Range(start, all.Count - start).Where(index => all[index].Service is not null
            || all[index].Action is "create secret" or "rotate secret")];
        foreach (var backup in changes.Backups.Where(change => change.IsChange))
        {
            var change = ChangeOf(StackChangeDto.BackupPolicy, backup.Volume, backup.Current is null);
            Add(backup.Planned.Location, change with { Fields = backup.Fields },
                Json(backup.Desired, VolumeBackupJson.Wire.BackupPolicyDto), validated)
                .Action = DeploymentRoutes.SetBackupPolicy;
        }
        foreach (var removal in changes.Removals.Except(early).OrderBy(one => one.Kind != StackChangeDto.BackupPolicy))
            AddRemoval(removal, IsFile(removal.Kind) ? DeploymentPhases.Finish : DeploymentPhases.Prune);
        Indexes = [.. Enumerable.Range(start, all.Count - start)];
    }

    public HashSet<int> Indexes { get; }

    private static bool IsFile(string kind) => kind is StackChangeDto.Secret or StackChangeDto.Config;

    private static bool IsForbidden(ApiException error) => error.Status == StatusCodes.Status403Forbidden;

    private static JsonElement Json<T>(T body, JsonTypeInfo<T> type) => JsonSerializer.SerializeToElement(body, type);

    private static StackChangeDto ChangeOf(string kind, string name, bool isNew) =>
        new() { Kind = kind, Name = name, Action = isNew ? StackChangeDto.Create : StackChangeDto.Update };

    private IEnumerable<int> Earlier(string action, IEnumerable<string?> names) =>
        names.Select(name => _indexes.GetValueOrDefault($"{action} {name}", -1)).Where(index => index >= 0);

    private PlannedWrite Add(string? location, StackChangeDto change, JsonElement? body, IEnumerable<int>? after = null)
    {
        var subject = StackChanges.At(location, $"{change.Kind.Replace('-', ' ')} {change.Name}");
        var write = Add($"{change.Action} {change.Kind}", change.Name, body, subject, after);
        write.Change = change;
        return write;
    }

    private PlannedWrite Add(
        string action, string name, JsonElement? body, string subject, IEnumerable<int>? after = null)
    {
        int[] first =
            [.. Earlier("create namespace", [_changes.Name]), .. Earlier("update namespace", [_changes.Name])];
        _indexes[$"{action} {name}"] = _all.Count;
        _all.Add(new()
        {
            Action = action, Namespace = _changes.Name, Name = name, Body = body, After = [.. first.Union(after ?? [])],
            Subject = subject,
        });
        return _all[^1];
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
        var body = Json(new NamespaceDto { Name = _changes.Name, Quota = changed }, AccessJson.Wire.NamespaceDto);
        var write = Add(null, ChangeOf(StackChangeDto.Namespace, _changes.Name, _changes.IsNew), body);
        write.Namespace = null; // the namespace may not exist yet
        if (!_changes.IsNew)
            (write.Change!.Summary, write.Explain) = ("quota changed", ExplainApplied);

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
        var request = Add(planned.Location, ChangeOf(StackChangeDto.Network, planned.Name, isNew: stored is null),
            Json(spec, WireJson.Default.NetworkCreateDto));
        request.Action = "create network";
        request.Query = new Dictionary<string, string> { [StackNetworkWrites.UpdateFlag] = stored is null ? "0" : "1" };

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
            var change = ChangeOf(StackChangeDto.ServiceName, spec.Name!, areNew);
            change.Fields = current is null ? null : FieldChanges.Between(current, spec);
            Add(planned.Location, change, Json(spec, ServiceNameJson.Wire.ServiceNameSpecDto),
                Earlier("create network", [spec.Network]));
        }
    }

    private void AddFile(FileChange file)
    {
        var spec = file.Desired!;
        if (file.IsRotation)
            spec.Templating ??= new() { Name = "" }; // a new version inherits omitted fields
        var change = new StackChangeDto
        {
            Kind = file.Kind.Name,
            Name = file.Name,
            Action = file.Action,
            Summary = file.Current is null ? null : file.IsRotation ? "content changed" : "labels changed",
        };
        var write = Add(file.Planned.Location, change, Json(spec, WireJson.Default.TaskFileSpecDto));
        // A service that waits for a job is updated after it. One that the deployment omits keeps its version.
        var omitted = _changes.Deployed.Select(one => one.Spec.Name).Except(_changes.Services.Select(one => one.Name));
        var deferred = _changes.Services.Where(service => service.AwaitedJobs.Any() && file.IsUsedBy(service.Current))
            .Select(service => service.Name).Concat(_changes.Document.Only is null ? [] : omitted);
        write.Query = new Dictionary<string, string> { ["deferred"] = string.Join(',', deferred) };
        if (spec.Labels?.GetValueOrDefault(AppliedLabels.Origin) is { } origin) // it stores an applied manifest
            (write.Subject, write.Explain) = (origin, ExplainApplied);
        else
            write.Explain = error => ExplainFile(file, error);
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

    private void AddRemoval(RemovalDto removal, string phase)
    {
        var write = Add(null, new() { Kind = removal.Kind, Name = removal.Name, Action = StackChangeDto.Remove }, null);
        (write.Phase, write.Subject) = (phase, $"removing {write.Subject}");
        if (!IsFile(removal.Kind))
            return;
        var labels = FileKind.Of(removal.Kind).Named(_changes.State, removal.Name)?.Labels;
        var isVisible = _changes.MayRead(removal.Kind);
        if (isVisible && labels?.GetValueOrDefault(AppliedLabels.Origin) is { } origin)
            (write.Subject, write.Explain) = (origin, ExplainApplied);
        else
            write.Subject = (isVisible ? StackChanges.OriginOf(labels) : null) ?? removal.Name;
        write.Query = new Dictionary<string, string> { ["retain"] = "1" }; // keeps a copy for a rollback
        // Earlier specs may still refer to the file, so that a failed update can be rolled back. The error lists the
        // services whose current specs use it, which make it a real conflict.
        write.Tolerates = error =>
            error is { Code: ErrorCodes.InUse, ConflictsWith: null } && _changes.Services.Count > 0;
    }

    /// <summary>Ties each service with bind mounts to the node that has its data, unless no service changes.</summary>
    private void AddPins()
    {
        if (_changes.Document.BoundPaths is not { Paths.Count: > 0 } paths
            || !(_changes.Files.Exists(file => file.IsRotation) || _changes.Services.Exists(Differs)))
            return;
        var body = paths with { Services = [.. _changes.Services.Select(change => change.Desired)] };
        Add(DeploymentRoutes.BindPaths, _changes.Stack, Json(body, PathJson.Wire.PathBindRequestDto), "bind mounts")
            .Tolerates = IsForbidden;
    }

    private bool Differs(ServiceChange change)
    {
        var request = new DeploymentRequestDto { Name = change.Name, Query = QueryOf(change) };
        try
        {
            return change.Stored is null || change.Resumes || DeploymentRoutes
                .Compare(new(_changes.Manager, request, default) { WrittenService = change.Desired }).Changes.Count > 0;
        }
        catch (ApiException)
        {
            return true; // it needs an object that does not exist yet
        }
    }

    /// <summary>With <c>deploy</c>, an update resumes a paused rollout and never promotes a canary.</summary>
    private static Dictionary<string, string> QueryOf(ServiceChange change) =>
        new() { [change is { Stored: null, Planned.MayFinish: true } ? "mayFinish" : "deploy"] = "true" };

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
                var spec = Json(change.Current! with { Labels = labels }, WireJson.Default.ServiceSpecDto);
                Add(DeploymentRoutes.UpdateService, change.Name, spec, change.Name);
            }
            var write = Add(null, ChangeOf(StackChangeDto.Service, change.Name, change.Stored is null),
                Json(change.Desired, WireJson.Default.ServiceSpecDto), [.. PrerequisitesOf(change)]);
            (write.Service, write.Subject) = (change, StackChanges.At(change.Planned.Location, change.Subject));
            (write.Query, write.RegistryAuth) = (QueryOf(change), change.RegistryAuth);
            // The caller must not learn whether credentials equal the stored ones.
            write.Force = change.Resumes || change.RegistryAuth is not null;
        }
    }

    private IEnumerable<int> PrerequisitesOf(ServiceChange change) =>
    [
        // A rotation updates every service that uses the secret or config, even one that is about to drop it.
        .. Earlier("rotate secret", change.Current?.SecretNames() ?? []),
        .. Earlier("rotate config", change.Current?.ConfigNames() ?? []),
        .. Earlier(DeploymentRoutes.UpdateService, [change.Name]),
        .. Earlier("create network", (change.Desired.TaskTemplate!.Networks ?? []).Select(network => network.Target)),
        .. from needed in WritePrerequisites.OfService(
                change.Desired.Labels, change.Desired.SecretNames(), change.Desired.ConfigNames())
           from verb in (string[])["create", "update", "rotate"]
           from index in Earlier($"{verb} {needed.Kind}", [needed.Name])
           select index,
    ];
}
