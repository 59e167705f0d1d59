using Orchestrator.Control.Services;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Describes the effects of an update or rollback that its spec does not show. Pure.</summary>
internal static class RolloutWarnings
{
    /// <param name="state">before the write</param>
    /// <param name="next">the service as it will be stored</param>
    public static IEnumerable<string> Of(StateSnapshot state, Service next)
    {
        if (state.Service(next.Id) is not { } old || old.Revision == next.Revision)
            yield break;
        var name = next.Spec.Name;
        if (UnplaceableUpdate.Of(state, next) is { } update)
            yield return update.StopsService
                ? $"global service {name} has no eligible node, so all its tasks stop: {update.Reason}"
                : $"global service {name} keeps its tasks, because {update.Reason}. {UnplaceableUpdate.StopAdvice}";
        var defaults = DefaultsAdmission.Resolve(state, next.Spec);
        foreach (var warning in DefaultsMapper.LossWarnings(old.Spec, state.DefaultsOf(old), next.Spec, defaults))
            yield return warning;
        if (DefaultStartPeriod.IsSkippedByUpdate(state, next, defaults))
            yield return $"{name} rolls back on failure, so in this update its health check gets no default start "
                + "period on existing data. If the new version starts slowly, set --health-start-period "
                + "(healthcheck.start_period in a Compose file)";
    }
}
