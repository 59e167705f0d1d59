namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>An invariant was violated. The message names the invariant and gives the evidence.</summary>
internal sealed class SafetyViolation(string message) : Exception(message)
{
    /// <param name="because">evaluated only when the rule does not hold</param>
    public static void Unless(bool holds, string rule, Func<string> because)
    {
        if (!holds)
            throw new SafetyViolation($"{rule}: {because()}");
    }
}
