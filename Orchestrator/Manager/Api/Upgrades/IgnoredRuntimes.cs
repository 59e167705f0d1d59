using Orchestrator.Control.Access;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Upgrades;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Upgrades;

/// <summary>Versions up to 0.6 ignored the Compose key <c>runtime</c>. A service that they created keeps running
/// without it as long as applying it would stop or move a task, or would be refused.</summary>
internal static class IgnoredRuntimes
{
    /// <param name="spec">of a stack deployment</param>
    /// <returns>the spec, or one that lists the key among its <see cref="UnappliedKeys"/> instead</returns>
    public static ServiceSpec Omit(ManagerContext manager, Service old, ServiceSpec spec)
    {
        // Manifests with a runtime class were always refused.
        if (old.Spec.HasSafeDefaults || spec.Labels.ContainsKey(WorkloadLabels.Origin)
            || !ContainerRuntimes.Of(spec).Any() || ContainerRuntimes.Of(old.Spec).Any()
            || !MayHaveHadKey(manager.State, old) || CanApply(manager, old, spec))
            return spec;
        var label = IsolationOptions.Runtime.Label;
        var keys = UnappliedKeys.Format([.. UnappliedKeys.Of(spec), UnappliedKeys.Runtime]);
        return spec with
        {
            Labels = spec.Labels.Remove(label).SetItem(LabelNames.Unapplied, keys),
            Template = spec.Template with
            {
                Pod = spec.Template.Pod is not { } pod ? null : pod with
                {
                    Containers = [.. pod.Containers.Select(item => item with { Options = item.Options.Remove(label) })],
                },
            },
        };
    }

    /// <param name="service">after the update</param>
    public static IEnumerable<string> Warnings(Service? service) =>
        service is not null && UnappliedKeys.Of(service.Spec).Contains(UnappliedKeys.Runtime)
            ? [$"service {service.Spec.Name} keeps running without its runtime, as under the version that created it. "
                + $"To apply the key, {UnappliedKeys.AdviceFor(UnappliedKeys.Runtime)}"]
            : [];

    private static bool MayHaveHadKey(StateSnapshot state, Service old) =>
        UnappliedKeys.Of(old.Spec).Contains(UnappliedKeys.Runtime) || FirstDeployments.IsPending(state, old);

    private static bool CanApply(ManagerContext manager, Service old, ServiceSpec spec)
    {
        var state = manager.State;
        // Without active tasks, the data of the last ones may still bind the service to their nodes.
        var tasks = state.ActiveTasksOf(old.Id).Any() ? state.ActiveTasksOf(old.Id) : state.TasksOf(old.Id).Values;
        var nodes = tasks.Select(task => state.Node(task.NodeId)).OfType<Node>()
            .Where(node => NodeEligibility.Allows(node, spec)).ToList();
        return ContainerRuntimes.SandboxInPod(spec) is null
            && HostPermissions.OfRuntimes(spec, state).All(need => manager.Caller.Has(need.Permission))
            && ContainerRuntimes.Of(spec).All(name =>
                IsolationAdmission.CanRun(state, spec, name) && nodes.TrueForAll(node => node.HasRuntime(name)));
    }
}
