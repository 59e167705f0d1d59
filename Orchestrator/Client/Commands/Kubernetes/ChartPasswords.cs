using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Warns of replaced chart secrets: <c>helm template</c> generates new passwords on every run. Pure.</summary>
internal static class ChartPasswords
{
    /// <summary>One warning for each replaced secret of a chart that a service with persistent data uses.</summary>
    public static IEnumerable<ComposeProblem> Warnings(NamespacePlan ns, NamespacePlanDto plan) =>
        from change in plan.Changes
        where change is { Kind: StackChangeDto.Secret, Action: StackChangeDto.Rotate }
        join file in ns.Stack.Secrets on change.Name equals file.Name
        where IsFromChart(file.Request!.Labels!)
        let user = ns.Stack.Services.FirstOrDefault(
            service => HasData(service.Spec) && service.Spec.SecretNames().Contains(file.Name))
        where user is not null
        select new ComposeProblem(file.Location,
            $"secret {file.Name} gets a new value, but the data of {user.Spec.Name} "
            + "may need the old one. If the chart generates it at random, set it in the chart's values. To restore "
            + $"the old value, run: swarmnet secret rollback --namespace {ns.Namespace} {file.Name}",
            IsError: false);

    private static bool IsFromChart(IReadOnlyDictionary<string, string> labels) =>
        (labels.GetValueOrDefault("app.kubernetes.io/managed-by") ?? labels.GetValueOrDefault("heritage")) == "Helm";

    private static bool HasData(ServiceSpecDto spec) =>
        spec.Mounts().Any(mount => mount is { Type: "volume" or "bind", ReadOnly: false } && !mount.IsScratch());
}
