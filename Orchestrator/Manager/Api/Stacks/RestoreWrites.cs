using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.ServiceNames;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Restores one object in a stack rollback, with the permission and validation of an ordinary write. The
/// manager does this, since secrets and registry credentials must not reach the client.</summary>
/// <remarks>A service name is the counterpart of a Kubernetes Service. A file is a secret or a config.</remarks>
internal sealed class RestoreWrites(ManagerContext manager, StackRevision revision)
{
    /// <returns>warnings</returns>
    public async Task<IReadOnlyList<string>> RestoreAsync(string kind, string name, CancellationToken ct)
    {
        switch (kind)
        {
            case StackChangeDto.Service:
                return await RestoreServiceAsync(revision.Services.First(item => item.Spec.Name == name), ct);
            case StackChangeDto.ServiceName:
                return await RestoreKubeServiceAsync(revision.ServiceNames.First(item => item.Name == name), ct);
            case StackChangeDto.Network:
                RequireToWrite(kind, name, current: null);
                var network = revision.Networks.First(item => item.Spec.Name == name);
                await NetworkWrites.CreateAsync(manager, network.Spec, ct);
                return [];
            case StackChangeDto.BackupPolicy:
                manager.Require(new(Verb.Update, BackupEndpoints.Kind), $"it is needed to restore {kind} {name}");
                var recorded = revision.BackupPolicies.First(item => item.Volume == name);
                var dto = BackupMapper.ToDto(
                    RollbackBackupPolicies.Resolve(manager.State, revision, recorded), revision.Stack);
                return await manager.CommitAsync(state => new BackupWrites(manager, state, name).SetPolicy(dto), ct);
            default:
                await RestoreSecretOrConfigAsync(
                    revision.Files.First(item => item.Name == name && RollbackTarget.KindOf(item) == kind), ct);
                return [];
        }
    }

    private async Task<IReadOnlyList<string>> RestoreServiceAsync(RecordedService service, CancellationToken ct)
    {
        await ReleaseSwappedDomainsAsync(service.Spec, ct);
        return await ServiceWrites.RestoreAsync(manager, SpecIn, service.RegistryAuth, ct);

        ServiceSpec SpecIn(StateSnapshot state)
        {
            RequireToWrite(StackChangeDto.Service, service.Spec.Name, state.ServiceNamed(service.Spec.Name));
            return new RollbackTarget(state, revision).Resolve(service.Spec);
        }
    }

    /// <summary>Only one service may own an ingress route (host and path). Services that swap routes would wait for
    /// each other forever, so one of them first releases its routes by moving them to a temporary URL path.</summary>
    private async Task ReleaseSwappedDomainsAsync(ServiceSpec spec, CancellationToken ct)
    {
        var state = manager.State;
        var index = RouteIndex.Of(state);
        var owners = GatewayOptions.RoutesOf(spec).Select(route => index.OwnerOf(route.Host, route.Path))
            .OfType<Service>().Where(owner => owner.Namespace == manager.Namespace && owner.Spec.Name != spec.Name)
            .DistinctBy(owner => owner.Id).ToList();
        if (owners.Count == 0)
            return;
        var updates = revision.Services.Select(item => new DomainSwaps.Update(
            item.Spec.Name, Stored: state.ServiceNamed(item.Spec.Name)?.Spec.Labels, Desired: item.Spec.Labels));
        var temporaryDomains = DomainSwaps.Park([.. updates]);
        foreach (var owner in owners)
        {
            if (!temporaryDomains.TryGetValue(owner.Spec.Name, out var domains))
                continue;
            RequireToWrite(StackChangeDto.Service, owner.Spec.Name, owner);
            await ServiceWrites.ChangeAsync(
                manager, owner.Id,
                old => old with { Labels = old.Labels.SetItem(GatewayOptions.Domains.Label, domains) }, author: "", ct);
        }
    }

    private async Task<IReadOnlyList<string>> RestoreKubeServiceAsync(ServiceNameSpec recorded, CancellationToken ct)
    {
        var current = manager.State.Named(StoredKinds.ServiceNames, recorded.Name);
        RequireToWrite(StackChangeDto.ServiceName, recorded.Name, current);
        var spec = new RollbackTarget(manager.State, revision).Resolve(recorded);
        var dto = ServiceNameMapper.ToDto(spec, spec.Network.Value);
        if (current is not null)
            return await ServiceNameWrites.UpdateAsync(manager, current.Id, current.Meta.Version, dto, ct);
        await ServiceNameWrites.CreateAsync(manager, dto, ct);
        return [];
    }

    private Task RestoreSecretOrConfigAsync(RecordedFile file, CancellationToken ct)
    {
        var kind = file.IsSecret ? FileKind.Secret : FileKind.Config;
        var target = new RollbackTarget(manager.State, revision);
        var current = target.CurrentVersionOf(file);
        RequireToWrite(kind.Name, file.Name, current);
        var content = target.RecordedVersionOf(file)
            ?? throw ApiException.Missing($"version {file.Number} of {kind.Name} {file.Name} was removed");
        if (current is not null)
        {
            // Defers updating the stack's services, because their newer specs would get the older content. The rollback
            // restores or removes each of them later. Helm hooks are not deferred, since a rollback does not run them.
            var deferred = new StackObjects(manager.State, revision.Stack).Services
                .Where(service => !SkippedJobs.IsHook(service.Spec)).Select(service => service.Spec.Name);
            return FileVersionWrites.AddAsync(
                manager, kind, current.Key, Restored, [.. deferred], ct, RotationSource.Rollback);
        }
        var created = kind.New(FileId.From(manager.Ids.Next()), file.Name);
        return SecretOrConfigWrites.CreateAsync(manager, kind, Restored(created), ct);

        SecretOrConfig Restored(SecretOrConfig version) => version with
        {
            Data = content.Data, IsTemplate = content.IsTemplate, Driver = content.Driver, Labels = file.Labels,
        };
    }

    private void RequireToWrite(string kind, string name, IStoreObject? current)
    {
        var verb = current is null ? Verb.Create : Verb.Update;
        manager.Require(new Permission(verb, kind), $"it is needed to restore {kind} {name}");
        if (current is not null && StackObjects.StackOf(current) != revision.Stack)
            throw ApiException.Conflict($"{kind} {name} already exists and does not belong to stack {revision.Stack}");
    }
}
