using System.Collections.Frozen;
using Orchestrator.Control.Secrets;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Quotas;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.ServiceNames;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>A route that a deployment can use.</summary>
/// <param name="Line">the method and path, for the audit log; <c>{name}</c> stands for the request's name</param>
/// <param name="Operation">calls the operation that the route's handler also calls</param>
internal sealed record DeploymentRoute(string Line, Permission Permission, Func<StagedCall, Task> Operation)
{
    /// <summary>Marks an update that changes nothing, so that it gets no audit entry. A preview must not, because a
    /// client would omit the request's body from its submission. Services are compared before their update.</summary>
    public async Task RunAsync(StagedCall call)
    {
        var before = call.Manager.Store.Current;
        await Operation(call);
        call.Result.Skipped = call is { Manager.IsSubmission: true, Request.Action: not DeploymentRoutes.UpdateService }
            && Permission.Verb == Verb.Update && !ChangeEffects.AnyBetween(before, call.Manager.Store.Current);
    }

    /// <returns>null if the caller may use the route</returns>
    public ApiException? DenialOf(Caller caller) =>
        caller.Has(Permission) ? null : ApiException.Forbidden(caller.DenialMessage(Permission));
}

/// <summary>Maps the actions of a deployment's requests to their routes. Under <see cref="ManagerContext.IsDryRun"/>,
/// the operations must have no effect outside the store.</summary>
internal static class DeploymentRoutes
{
    public const string CreateService = "create service";
    public const string UpdateService = "update service";
    public const string RemoveService = "remove service";
    public const string CompareService = "compare service";
    public const string PlaceService = "place service";
    public const string BindPaths = "bind paths";
    public const string SetBackupPolicy = "update backup-policy";

    private const string Own = "/swarmnet/v1";

    public static FrozenDictionary<string, DeploymentRoute> Actions { get; } = new Dictionary<string, DeploymentRoute>(
        [.. FileRoutes(FileKind.Secret), .. FileRoutes(FileKind.Config)])
    {
        ["create namespace"] = new($"POST {Own}/namespaces", new(Verb.Create, "namespace"), call =>
            NamespaceEndpoints.CreateAsync(call.Manager, call.Body(AccessJson.Wire.NamespaceDto), call.Token)),
        ["update namespace"] = new($"POST {Own}/namespaces/{{name}}/update", new(Verb.Update, "namespace"), call =>
            NamespaceEndpoints.UpdateAsync(
                call.Manager, call.Name, call.Body(AccessJson.Wire.NamespaceDto), call.Token)),
        ["create network"] = new("POST /networks/create", new(Verb.Create, "network"), CreateNetworkAsync),
        ["create service-name"] = new($"POST {Own}/service-names", new(Verb.Create, "service-name"), call =>
            ServiceNameWrites.CreateAsync(
                call.Manager, call.Body(ServiceNameJson.Wire.ServiceNameSpecDto), call.Token)),
        ["update service-name"] = new(
            $"POST {Own}/service-names/{{name}}/update", new(Verb.Update, "service-name"), UpdateServiceNameAsync),
        ["remove service-name"] = new(
            $"DELETE {Own}/service-names/{{name}}", new(Verb.Delete, "service-name"),
            async call => call.Warn(await ServiceNameWrites.RemoveAsync(call.Manager, call.Name, call.Token))),
        [SetBackupPolicy] = new($"POST {Own}/volume-backups/{{name}}", new(Verb.Update, BackupEndpoints.Kind), call =>
            BackupWrites.SetPolicyAsync(
                call.Manager, SlotTemplates.Normalize(call.Name), call.Body(VolumeBackupJson.Wire.BackupPolicyDto),
                call.Token)),
        ["remove backup-policy"] = new(
            $"DELETE {Own}/volume-backups/{{name}}", new(Verb.Delete, BackupEndpoints.Kind),
            call => BackupWrites.RemovePolicyAsync(call.Manager, SlotTemplates.Normalize(call.Name), call.Token)),
        [BindPaths] = new($"POST {Own}/paths/bind", new(Verb.Update, "service"), async call =>
            call.Result.Paths = await new PathEndpoints(call.Api!).PinAsync(
                call.Manager, call.Body(PathJson.Wire.PathBindRequestDto), call.Token)),
        ["record paths"] = new($"POST {Own}/stacks/{{name}}/paths", new(Verb.Update, "service"), call =>
            PathTableEndpoints.StoreAsync(call.Manager, call.Name, call.Body(PathJson.Wire.PathTableDto), call.Token)),
        [CreateService] = new("POST /services/create", new(Verb.Create, "service"), async call => call.Warn(
            (await call.Services.CreateAsync(call.ServiceBody(), call.RegistryAuth, call.Flag("mayFinish"), call.Token))
            .Warnings)),
        [UpdateService] = new("POST /services/{name}/update", new(Verb.Update, "service"), UpdateServiceAsync),
        [RemoveService] = new("DELETE /services/{name}", new(Verb.Delete, "service"), async call =>
            call.Warn(await ServiceOperations.RemoveAsync(call.Manager, call.Name, call.Flag("single"), call.Token))),
        [CompareService] = new(
            $"POST {Own}/services/{{name}}/changes", new(Verb.Plan, "service"),
            call => Task.FromResult(call.Result.Change = Compare(call))),
        [PlaceService] = new($"POST {Own}/explain/services", new(Verb.Plan, "service"),
            async call => call.Result.Placement = await PlaceAsync(call)),
    }.ToFrozenDictionary();

    /// <summary>Each request is authorized separately, so a role that may send one may also send it in a deployment.
    /// </summary>
    public static List<Permission> Permissions { get; } =
        [.. Actions.Values.Select(route => route.Permission).Distinct()];

    public static DeploymentRoute Find(string action) => Actions.GetValueOrDefault(action) ?? throw ApiException.Bad(
        $"Action must be one of: {string.Join(", ", Actions.Keys.Order(StringComparer.Ordinal))}");

    public static ServiceChangeDto Compare(StagedCall call) =>
        call.Services.Compare(call.Name, call.ServiceBody(), call.Flag("deploy")).ToDto(warnings: null);

    /// <summary>Skips the admission plugins, which review the creation itself.</summary>
    public static Task<PlacementPlanDto> PlaceAsync(StagedCall call) =>
        call.Services.PlaceAsync(call.ServiceBody(), skipsAdmission: true, call.Token);

    private static Dictionary<string, DeploymentRoute> FileRoutes(FileKind kind)
    {
        var (path, body) = ($"/{kind.Name}s", WireJson.Default.TaskFileSpecDto);
        return new()
        {
            [$"create {kind.Name}"] = new($"POST {path}/create", new(Verb.Create, kind.Name), call =>
                SecretOrConfigWrites.CreateAsync(call.Manager, kind, call.Body(body), call.Token)),
            [$"update {kind.Name}"] = new($"POST {path}/{{name}}/update", new(Verb.Update, kind.Name), call =>
                SecretOrConfigWrites.UpdateAsync(
                    call.Manager, kind, call.Name, kind.Find(call.Manager.State, call.Name).Meta.Version,
                    call.Body(body), call.Token)),
            [$"rotate {kind.Name}"] = new($"POST {path}/{{name}}/versions", new(Verb.Update, kind.Name), call =>
                RotateAsync(call, kind)),
            [$"remove {kind.Name}"] = new($"DELETE {path}/{{name}}", new(Verb.Delete, kind.Name), call =>
                SecretOrConfigWrites.RemoveAsync(call.Manager, kind, call.Name, call.Flag("retain"), call.Token)),
        };
    }

    private static async Task RotateAsync(StagedCall call, FileKind kind)
    {
        var (sent, old) = (call.Body(WireJson.Default.TaskFileSpecDto), kind.Find(call.Manager.State, call.Name));
        var (_, isNew) = await FileVersionWrites.AddAsync(
            call.Manager, kind, call.Name, sent, call.Argument("deferred"), call.Token, RotationSource.Deployment);
        var desired = SecretOrConfigMapper.ToNextVersion(kind, old, sent);
        call.Result.Skipped = !isNew && desired.Labels.SequenceEqual(old.Labels);
        if (ManualRotations.Keeps(old, desired))
            call.Warn([ManualRotations.Describe(call.Manager.State, old, desired)]);
    }

    private static async Task CreateNetworkAsync(StagedCall call)
    {
        var sent = call.Body(WireJson.Default.NetworkCreateDto);
        if (call.Flag(StackNetworkWrites.UpdateFlag))
            await StackNetworkWrites.UpdateAsync(call.Manager, sent, call.Token);
        else if (await NetworkCreation.StageAsync(call.Api!, call.Manager, sent, call.Token) is { Warning: not "" } one)
            call.Warn([one.Warning]);
    }

    private static async Task UpdateServiceNameAsync(StagedCall call)
    {
        var stored = Lookups.Find(call.Manager.State, StoredKinds.ServiceNames, call.Name);
        var body = call.Body(ServiceNameJson.Wire.ServiceNameSpecDto);
        call.Warn(await ServiceNameWrites.UpdateAsync(call.Manager, stored.Id, stored.Meta.Version, body, call.Token));
    }

    private static async Task UpdateServiceAsync(StagedCall call)
    {
        var target = new ServiceVersion(call.Name, Lookups.Service(call.Manager.State, call.Name).Meta.Version);
        var options = ServiceUpdateOptions.Parse(call.Argument, call.RegistryAuth);
        call.Warn(await call.Services.UpdateAsync(target, call.ServiceBody(), options, call.Token));
    }
}
