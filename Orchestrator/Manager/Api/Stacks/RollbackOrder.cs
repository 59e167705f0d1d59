using Microsoft.AspNetCore.Http;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Services;
using static Orchestrator.Manager.Api.Stacks.RollbackPlan;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Validates a whole rollback as a deployment is validated, and orders its changes. Nothing is stored.
/// </summary>
internal static class RollbackOrder
{
    /// <exception cref="ApiException">lists all refused changes</exception>
    public static async Task<StackRollbackDto> PlanAsync(
        ManagerContext manager, StackRevision revision, CancellationToken ct)
    {
        var scratch = new ScratchCluster(manager);
        var state = scratch.Manager.State;
        var plan = new RollbackPlan(state, revision).Write();
        var specs = revision.Services.ToDictionary(service => service.Spec.Name, service => service.Spec);
        var handover = new WriterHandover<ServiceSpec>(
            plan.Changes.Where(IsRestoredService)
                .Select(change => (state.ServiceNamed(change.Name)?.Spec, specs[change.Name])),
            DataOf);
        var changes = plan.Changes.OrderByDescending(HandsOverData).ToList();
        var indexes = changes.Index().ToLookup(one => (one.Item.Kind, one.Item.Name), one => one.Index);
        var search = new WriteOrder(scratch, [.. changes.Select(WriteOf)]);
        if (await search.FindAsync(ct) is { } order)
            return plan with { Changes = [.. order.Select(index => changes[index])] };

        var first = search.Refusals.Values.First();
        if (first.Status == StatusCodes.Status403Forbidden)
            manager.Audit?.Deny($"{revision.Stack} (stack)");
        var reasons = search.Refusals.Select(refusal => $"\n  {changes[refusal.Key].Name}: {refusal.Value.Message}");
        throw new ApiException(
            first.Status,
            $"the rollback to revision {revision.Number} is refused, so nothing was changed:{string.Concat(reasons)}",
            first.Code);

        bool HandsOverData(StackChangeDto change) =>
            change is { Kind: StackChangeDto.Service, Action: StackChangeDto.Remove }
            && handover.Replaces(state.ServiceNamed(change.Name)?.Spec);

        DeploymentWrite WriteOf(StackChangeDto change, int index)
        {
            if (change.Action == StackChangeDto.Remove)
                return new(change.Name, on => RemoveAsync(on, change, ct))
                {
                    Phase = HandsOverData(change) ? DeploymentPhases.Change : DeploymentPhases.Prune,
                };
            return new(change.Name, on => new RestoreWrites(on, revision).RestoreAsync(change.Kind, change.Name, ct))
            {
                After = IsRestoredService(change) ? Prerequisites(specs[change.Name], index) : [],
            };
        }

        // Otherwise a service would get a file's newer version, or take a job's previous run for the new one.
        int[] Prerequisites(ServiceSpec spec, int index) =>
        [
            .. ServiceOptions.DependsOn.Of(spec).Where(after => after.Condition == StartCondition.Completed)
                .Select(job => (StackChangeDto.Service, job.Service))
                .Concat(spec.Template.AllSecrets().Select(file => (StackChangeDto.Secret, file.Name)))
                .Concat(spec.Template.AllConfigs().Select(file => (StackChangeDto.Config, file.Name)))
                .SelectMany(key => indexes[key]).Where(other => other < index),
        ];
    }

    private static bool IsRestoredService(StackChangeDto change) =>
        change is { Kind: StackChangeDto.Service, Action: not StackChangeDto.Remove };

    private static Task RemoveAsync(ManagerContext manager, StackChangeDto change, CancellationToken ct)
    {
        var kind = change.Kind == StackChangeDto.BackupPolicy ? BackupEndpoints.Kind : change.Kind;
        manager.Require(new Permission(Verb.Delete, kind), $"the rollback removes {change.Name}");
        if (change.Kind == StackChangeDto.BackupPolicy)
            return manager.UntilAcceptedAsync(
                state => new BackupWrites(manager, state, change.Name).RemovePolicy(), ct);
        return change.Kind == StackChangeDto.Service
            ? ServiceWrites.RemoveAsync(manager, change.Name, ct)
            : manager.UntilAcceptedAsync(
                state => [Change.Delete(Lookups.Find(state, StoredKinds.ServiceNames, change.Name))], ct);
    }
}
