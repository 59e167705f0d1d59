using Orchestrator.Control.Secrets;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Quotas;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.ServiceNames;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.Volumes.Paths;
using static Orchestrator.Manager.Api.Deployments.ObjectWrite;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Performs a write with the operation that the handler of its route calls too. Under
/// <see cref="ManagerContext.IsDryRun"/>, these operations must have no effect outside the store.</summary>
/// <param name="manager">a dry run on behalf of the caller, in the write's namespace</param>
internal sealed class WriteRunner(ManagerContext manager, CancellationToken ct)
{
    private readonly ServiceOperations _services = new(manager);

    public Task<WriteResult> RunAsync(ObjectWrite write) => write switch
    {
        CreateNamespace one => ResultOf(NamespaceEndpoints.CreateAsync(manager, one.Spec, ct)),
        UpdateNamespace one => ResultOf(NamespaceEndpoints.UpdateAsync(manager, one.Name, one.Spec, ct)),
        SetNetwork { IsNew: true } one => CreateAsync(one),
        SetNetwork one => ResultOf(StackNetworkWrites.UpdateAsync(manager, one.Spec, ct)),
        CreateServiceName one => ResultOf(ServiceNameWrites.CreateAsync(manager, one.Spec, ct)),
        UpdateServiceName one => UpdateAsync(one),
        CreateFile one => ResultOf(SecretOrConfigWrites.CreateAsync(manager, one.FileKind, one.Spec, ct)),
        UpdateFile one => ResultOf(SecretOrConfigWrites.UpdateAsync(
            manager, one.FileKind, one.Name, one.FileKind.Find(manager.State, one.Name).Meta.Version, one.Spec, ct)),
        RotateFile one => RotateAsync(one),
        SetBackupPolicy one =>
            ResultOf(BackupWrites.SetPolicyAsync(manager, SlotTemplates.Normalize(one.Name), one.Spec, ct)),
        BindPaths one => BindAsync(one),
        RecordPaths one => ResultOf(PathTableEndpoints.StoreAsync(manager, one.Name, one.Table, ct)),
        CreateService one => CreateAsync(one),
        UpdateService one => UpdateAsync(one),
        CompareService one => Task.FromResult(
            new WriteResult { Change = Compare(one.Spec, isDeployment: true).ToDto(warnings: null) }),
        PlaceService one => PlaceAsync(one.Spec),
        RemoveService one => WarningsOf(ServiceOperations.RemoveAsync(manager, one.Name, isSingle: false, ct)),
        RemoveServiceName one => WarningsOf(ServiceNameWrites.RemoveAsync(manager, one.Name, ct)),
        RemoveFile one => ResultOf(SecretOrConfigWrites.RemoveAsync(manager, one.FileKind, one.Name, one.Retains, ct)),
        RemoveBackupPolicy one =>
            ResultOf(BackupWrites.RemovePolicyAsync(manager, SlotTemplates.Normalize(one.Name), ct)),
        Restore one => WarningsOf(new RestoreWrites(manager, one.Revision).RestoreAsync(one.Kind, one.Name, ct)),
    };

    public ServiceComparison Compare(ServiceSpecDto spec, bool isDeployment) =>
        _services.Compare(spec.Name!, WithFileIds(spec), isDeployment);

    private static async Task<WriteResult> ResultOf(Task operation)
    {
        await operation;
        return new();
    }

    private static async Task<WriteResult> WarningsOf(Task<IReadOnlyList<string>> operation) =>
        new() { Warnings = await operation };

    private async Task<WriteResult> CreateAsync(SetNetwork write) =>
        await NetworkCreation.StageAsync(write.Api, manager, write.Spec, ct) is { Warning: not "" } created
            ? new() { Warnings = [created.Warning] }
            : new();

    private Task<WriteResult> UpdateAsync(UpdateServiceName write)
    {
        var stored = Lookups.Find(manager.State, StoredKinds.ServiceNames, write.Name);
        return WarningsOf(ServiceNameWrites.UpdateAsync(manager, stored.Id, stored.Meta.Version, write.Spec, ct));
    }

    private async Task<WriteResult> RotateAsync(RotateFile write)
    {
        var old = write.FileKind.Find(manager.State, write.Name);
        await FileVersionWrites.AddAsync(
            manager, write.FileKind, write.Name, write.Spec, write.Deferred, ct, RotationSource.Deployment);
        var desired = SecretOrConfigMapper.ToNextVersion(write.FileKind, old, write.Spec);
        return ManualRotations.Keeps(old, desired)
            ? new() { Warnings = [ManualRotations.Describe(manager.State, old, desired)] }
            : new();
    }

    private async Task<WriteResult> BindAsync(BindPaths write) =>
        new() { Paths = await new PathEndpoints(write.Api).PinAsync(manager, write.Paths, ct) };

    private async Task<WriteResult> CreateAsync(CreateService write)
    {
        var result = write.ShowsPlacement ? await PlaceAsync(write.Spec) : new();
        var created = await _services.CreateAsync(WithFileIds(write.Spec), AuthOf(write), write.MayFinish, ct);
        return result with { Warnings = created.Warnings ?? [] };
    }

    /// <summary>An unchanged service is not written, so it needs neither the permission to update nor a review.
    /// </summary>
    private async Task<WriteResult> UpdateAsync(UpdateService write)
    {
        var comparison = Compare(write.Spec, write.IsDeployment);
        var denial = DeploymentWrite.DenialOf(manager.Caller, write.Route.Permission);
        if (comparison.ToDto(warnings: null).Changes.Count == 0 && !write.IsForced)
        {
            // The files may have taken over the access rules that a command has set.
            var (old, next) = (comparison.Old, comparison.Old with { RuleBaseline = comparison.Next.RuleBaseline });
            if (old.RuleBaseline is not null && !Canonical.Same(old, next) && denial is null)
                await manager.CommitAsync(_ => [Change.Update(next)], ct);
            return new() { IsSkipped = true };
        }
        if (denial is not null)
            throw denial;
        var target = new ServiceVersion(write.Name, comparison.Old.Meta.Version);
        var options =
            new ServiceUpdateOptions(AuthOf(write), UsesPreviousAuth: false, RollsBack: false, write.IsDeployment);
        return await WarningsOf(_services.UpdateAsync(target, WithFileIds(write.Spec), options, ct));
    }

    /// <summary>Skips the admission plugins, which review the creation itself.</summary>
    private async Task<WriteResult> PlaceAsync(ServiceSpecDto spec) =>
        DeploymentWrite.DenialOf(manager.Caller, new(Verb.Plan, "service")) is { } denial
            ? throw denial
            : new() { Placement = await _services.PlaceAsync(WithFileIds(spec), skipsAdmission: true, ct) };

    private static string? AuthOf(ServiceWrite write) => RegistryHeader.Text(write.RegistryAuth ?? "");

    /// <summary>Each run needs its own copy, because the IDs and the omitted fields depend on the state.</summary>
    private ServiceSpecDto WithFileIds(ServiceSpecDto desired)
    {
        var (spec, state) = (OmittedFields.CopyOf(desired), manager.State);
        var containers = (spec.TaskTemplate?.Pod?.Containers ?? []).Select(item => item?.ContainerSpec);
        foreach (var container in containers.Append(spec.TaskTemplate?.ContainerSpec))
        {
            foreach (var secret in container?.Secrets ?? [])
                secret?.SecretId = Lookups.Secret(state, secret.SecretName ?? "").Id.Value;
            foreach (var config in container?.Configs ?? [])
                config?.ConfigId = Lookups.Config(state, config.ConfigName ?? "").Id.Value;
        }
        return spec;
    }
}

internal sealed record WriteResult
{
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The update has changed nothing, so it gets no audit entry.</summary>
    public bool IsSkipped { get; init; }

    public ServiceChangeDto? Change { get; init; }

    public PlacementPlanDto? Placement { get; init; }

    public BoundPathsDto? Paths { get; init; }
}
