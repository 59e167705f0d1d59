namespace Orchestrator.Client.Commands.Tasks;

internal static class TaskStateNames
{
    public static bool IsTerminal(string? state) =>
        state is "complete" or "shutdown" or "failed" or "rejected" or "orphaned";
}
