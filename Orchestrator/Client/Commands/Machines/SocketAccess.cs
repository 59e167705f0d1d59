namespace Orchestrator.Client.Commands.Machines;

/// <summary>An <c>ssh://</c> address does not use sudo, so the account itself needs a manager's socket.</summary>
internal static class SocketAccess
{
    private const string Step = "give the account access to the daemon's socket";

    public static IEnumerable<string> Describe(Machine manager) =>
        IsMissing(manager) ? [$"{Step}, which amounts to root access"] : [];

    public static async Task GrantAsync(Machine manager, CancellationToken ct)
    {
        var facts = manager.Facts;
        if (IsMissing(manager))
        {
            await manager.Shell.RunAsync(Step, ["grant_access", $"{facts.Uid}"], ct);
            manager.Report("the account now owns the daemon's socket, which amounts to root access");
        }
        else if (facts.Uid != 0 && facts.AccessUid != facts.Uid)
            manager.Report("warning: another account owns the daemon's socket, so the context may lack access to it");
    }

    private static bool IsMissing(Machine manager) => manager.Facts is { Uid: not 0, AccessUid: null };
}
