using Orchestrator.Control.Access;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Upgrades;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Refuses a service that would run less isolated than its spec or Compose file says. A setting that a stored
/// revision has passes, so that a service stays updatable and can be rolled back. Pure.</summary>
internal static class IsolationAdmission
{
    /// <exception cref="ApiException">a new setting cannot be applied</exception>
    public static void Admit(StateSnapshot state, Service next)
    {
        var stored = state.RevisionsOf(next.Id).Select(revision => revision.Spec);
        RequireAppliedKeys(state, next);
        if (ContainerRuntimes.SandboxInPod(next.Spec) is { } sandbox
            && stored.All(spec => ContainerRuntimes.SandboxInPod(spec) is null))
            throw ApiException.Bad($"service {next.Spec.Name}: the runtime {sandbox} gives each container a kernel of "
                + "its own, so it cannot share a pod's network with sidecars or init containers: run that container "
                + "as a service of its own, or remove the runtime");
        foreach (var name in ContainerRuntimes.Of(next.Spec))
            if (!stored.SelectMany(ContainerRuntimes.Of).Contains(name) && !CanRun(state, next.Spec, name))
                throw ApiException.Bad($"service {next.Spec.Name}: no eligible node has the runtime {name}: on a node "
                    + $"for this service, {ContainerRuntimes.InstallAdvice(name)}");
        if (MetadataAccess.Problem(state, next.Spec) is { } problem
            && !stored.Any(spec => MetadataAccess.Problem(state, spec) == problem))
            throw ApiException.Bad(problem);
    }

    /// <summary>If the constraints exclude all nodes, the service is stopped on purpose, and any node counts.</summary>
    public static bool CanRun(StateSnapshot state, ServiceSpec spec, string runtime)
    {
        var eligible = state.Nodes.Values.Where(node => NodeEligibility.Allows(node, spec)).ToList();
        return (eligible.Count > 0 ? eligible : state.Nodes.Values).Any(node => node.HasRuntime(runtime));
    }

    /// <summary>The file of an older service may always have had such keys. Its first deployment records them.
    /// </summary>
    private static void RequireAppliedKeys(StateSnapshot state, Service next)
    {
        var (spec, old) = (next.Spec, state.Service(next.Id));
        if (UnappliedKeys.Of(spec) is not [_, ..] keys)
            return;
        if (old is null ? !spec.HasSafeDefaults : FirstDeployments.IsPending(state, old))
            return;
        if (keys.Except(old is null ? [] : FirstDeployments.KeysOf(state, old)).ToList() is [_, ..] added)
            throw ApiException.Bad($"service {spec.Name} would run less isolated than its file says: " + string.Join(
                "; ", added.Select(key => $"{key} cannot be applied: {UnappliedKeys.AdviceFor(key)}")));
    }
}
