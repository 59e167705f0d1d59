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
        foreach (var old in new StackObjects(before, stack).Services)
        {
            if (Takeover.ReleasedBy(old, after.Service(old.Id)) is not { } released)
                continue;
            var successor = new StackObjects(after, stack).Services.FirstOrDefault(next =>
                next.Id != old.Id && new Takeover(released, before.Service(next.Id), next).DropsRules(isRollback));
            if (successor is not null)
                yield return $"service {successor.Spec.Name} would take over from {old.Spec.Name} without the access "
                    + $"rules that a command has set. {WaysForward(old, $"Give them to {successor.Spec.Name}")}";
        }
    }

    /// <summary>Docker's client sends a rename or a moved domain as a removal and a later request, which is this one.
    /// </summary>
    /// <returns>the refusal; null if no rule is dropped</returns>
    public static string? AfterRelease(StateSnapshot state, Service next)
    {
        foreach (var released in ReleasedRuleRecords.In(state, next.Namespace))
        {
            var takeover = new Takeover(released, state.Service(next.Id), next);
            if (!takeover.DropsRules(isRollback: false))
                continue;
            // The earlier service cannot be inspected anymore.
            var labels = takeover.Rules.Labels.Remove(GatewayOptions.Domains.Label)
                .Select(label => $"\n  {label.Key}={label.Value}");
            var command = StackObjects.StackOf(next) is { } stack ? $"swarmnet stack deploy -c FILE {stack}"
                : state.Service(next.Id) is null ? "swarmnet service create" : "swarmnet service update";
            var name = next.Spec.Name;
            var action = name == released.ServiceName ? "return" : $"take over from {released.ServiceName}";
            return $"service {name} would {action} without the access rules that a command had set. To keep them, "
                + $"give {name} the earlier rules as service labels (deploy.labels):{string.Concat(labels)}\n"
                + $"To drop them, make this change once with: {command}{Namespaces.Flag(next.Namespace)}";
        }
        return null;
    }

    private static string WaysForward(Service old, string keep) =>
        $"{keep}, or first remove them: {ManualRules.RemovalCommand(old)}";
}
