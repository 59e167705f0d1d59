using Orchestrator.Control.Networks;

namespace Orchestrator.Manager.Problems;

/// <summary>Overlay traffic that can neither be encrypted, nor has been allowed without encryption. Pure.</summary>
internal static class EncryptionProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state)
    {
        if (PlainOverlay.ProblemOf(state) is not { } plain)
            yield break;
        if (PlainOverlay.IsExempt(state))
        {
            yield return new Problem(ProblemKind.Encryption, "cluster", new(Severity.Warn, "encryption",
                $"overlay traffic between nodes is not encrypted: {plain.Cause}",
                "anyone on the network between the hosts can read that traffic, and send packets to tasks",
                plain.Remedy));
            yield break;
        }
        var names = RouteProblems.Names([.. PlainOverlay.CutOffNodes(state).Select(node => node.Description.Hostname)]);
        yield return new Problem(ProblemKind.Encryption, "cluster", new(Severity.Error, "encryption",
            $"overlay traffic between {names} and other nodes is stopped: {plain.Cause}",
            $"that traffic would not be encrypted. Tasks, published ports and domains on {names} are cut off from "
            + "other nodes' tasks, and no new task with an overlay network is placed there",
            $"{plain.Remedy}. To move the tasks away instead: swarmnet node update --availability drain NODE"));
    }
}
