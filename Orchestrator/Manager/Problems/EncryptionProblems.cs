using Orchestrator.Control.Networks;

namespace Orchestrator.Manager.Problems;

/// <summary>Unencrypted overlay traffic that the nodes have not allowed. Pure.</summary>
internal static class EncryptionProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state)
    {
        if (PlainOverlay.ProblemOf(state) is { } plain)
            yield return new Problem(ProblemKind.Encryption, "cluster", new(Severity.Warn, "encryption",
                $"overlay traffic between nodes is not encrypted: {plain.Cause}",
                "anyone on the network between the hosts can read that traffic, and send packets to tasks",
                plain.Remedy));
    }
}
