using Orchestrator.Client.Commands.Info;

namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterUnlock
{
    public static CliCommand Build() =>
        new("unlock", "Unlock this manager. The key is read from the terminal or from standard input.", RunAsync)
    {
        Examples = ["swarmnet unlock", "swarmnet unlock < unlock-key.txt"],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        // Check the state first, so that the user is not prompted for a key that cannot be used.
        switch ((await cli.Api.GetInfoAsync(ct)).Swarm.LocalNodeState)
        {
            case "inactive":
                throw new CliException(ExitCode.Failed, "This node is not part of a swarm");
            case not "locked":
                throw new CliException(ExitCode.Conflict, "swarm is not locked");
        }
        var key = (cli.Context.ReadSecret("Please enter unlock key: ") ?? await ReadLineAsync(cli, ct)).Trim();
        if (key.Length == 0)
            throw CliException.Usage("no unlock key was given", fix: "Enter it at the prompt, or on standard input.");
        try
        {
            await cli.Api.UnlockSwarmAsync(key, ct);
        }
        catch (CliException e) when (e.Status is 400 or 401)
        {
            throw new CliException(ExitCode.Failed, e.Message, e.Where,
                "\"swarmnet unlock-key\" on a running manager shows the key, which starts with SWMKEY-1-.\n"
                + "A manager that was offline during a key rotation needs the earlier key.");
        }
        cli.Error.WriteLine("This manager is unlocked.");
    }

    private static async Task<string> ReadLineAsync(Invocation cli, CancellationToken ct)
    {
        using var reader = new StreamReader(cli.Context.OpenInput());
        return await reader.ReadLineAsync(ct) ?? "";
    }
}
