using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Stacks;

/// <summary>Finds the changes that would drop an access rule that a command has set, and into which
/// <see cref="ManualRules"/> cannot merge it. Pure.</summary>
public static class DroppedRules
{
    /// <summary>Docker's client expects the spec that it has sent to be stored, so a rule cannot be kept for it.
    /// </summary>
    /// <returns>the refusal; null if no rule is dropped</returns>
    public static string? ByDocker(Service old, ServiceSpec spec, bool isRollback) =>
        ManualRules.AreMissingIn(old, spec, isRollback)
            ? $"Docker's client would drop the access rules that a command has set for service {old.Spec.Name}. "
                + WaysForward(old, "Add them to the files")
            : null;

    /// <summary>A rule belongs to its service, so it would be lost when another service takes that one's place.
    /// </summary>
    /// <param name="before">the stack's namespace before a deployment or rollback</param>
    /// <param name="after">that namespace with all writes, including the removals</param>
    /// <returns>a refusal for each service whose rules are dropped</returns>
    public static IEnumerable<string> ByRename(StateSnapshot before, StateSnapshot after, string stack, bool isRollback)
    {
        foreach (var old in new StackObjects(before, stack).Services.Where(one => one.RuleBaseline is not null))
        {
            var remaining = after.Service(old.Id);
            var released = GatewayOptions.Domains.Of(old.Spec).Where(route => !HasRoute(remaining, route)).ToList();
            if (new StackObjects(after, stack).Services.FirstOrDefault(Drops) is { } successor)
                yield return $"service {successor.Spec.Name} would take over from {old.Spec.Name} without the access "
                    + $"rules that a command has set. {WaysForward(old, $"Give them to {successor.Spec.Name}")}";

            bool Drops(Service next)
            {
                var earlier = before.Service(next.Id);
                var taken = GatewayOptions.Domains.Of(next.Spec)
                    .Where(route => !HasRoute(earlier, route) && released.Exists(one => Overlap(one, route))).ToList();
                var isRename = remaining is null && earlier is null
                    && (taken.Count > 0 || ProgramOf(old.Spec).SequenceEqual(ProgramOf(next.Spec)));
                if (next.Id == old.Id || (taken.Count == 0 && !isRename))
                    return false;
                // A list of callers protects the service itself, so it does not concern a route that moves alone.
                var rules = isRename
                    ? old.Spec
                    : RouteLabels.WithOption(old.Spec, NetworkPolicyOptions.AllowFrom, text: null);
                // A rename may change the host too, and the same program must not become public under the new one.
                var spec = isRename && taken.Count == 0 ? next.Spec : RouteLabels.WithRoutes(next.Spec, taken);
                return ManualRules.AreMissingIn(old with { Spec = rules }, spec, isRollback);
            }
        }
    }

    private static string WaysForward(Service old, string keep) =>
        $"{keep}, or first remove them: {ManualRules.RemovalCommand(old)}";

    private static bool HasRoute(Service? service, HttpRoute route) =>
        service is not null && RouteNames.Of(service.Spec).Contains(GatewayOptions.NameOf(route));

    private static bool Overlap(HttpRoute one, HttpRoute other) =>
        RouteNames.Matching(one).Contains(GatewayOptions.NameOf(other))
        || RouteNames.Matching(other).Contains(GatewayOptions.NameOf(one));

    /// <summary>The image without its version, because a deployment may rename and update a service at once.</summary>
    private static IEnumerable<string> ProgramOf(ServiceSpec spec)
    {
        var container = spec.Template.Container;
        var image = container.Image.Split('@')[0];
        var tag = image.LastIndexOf(':');
        return [tag > image.LastIndexOf('/') ? image[..tag] : image, .. container.Command, .. container.Args];
    }
}
