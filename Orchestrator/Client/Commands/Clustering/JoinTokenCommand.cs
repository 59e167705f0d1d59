namespace Orchestrator.Client.Commands.Clustering;

internal static class JoinTokenCommand
{
    public const string Worker = "worker";
    public const string Manager = "manager";

    public static CliCommand Build() =>
        new("join-token", "Show the command that joins a host to the cluster, or rotate the join token.", RunAsync)
    {
        Examples = ["swarmnet join-token worker", "swarmnet join-token --rotate manager"],
        Usage = ArgumentSyntax.Exactly(1, "worker|manager"),
        Choices = [Worker, Manager],
        Flags =
        [
            Flag.Switch("--rotate", "Rotate the join token; the old token stops working"),
            Flag.Quiet("Only print the token"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var role = cli.Arguments[0];
        if (role is not (Worker or Manager))
            throw CliException.Usage(
                $"unknown role: {role}", "in \"swarmnet join-token\"", Suggestions.DidYouMean(role, [Worker, Manager])
                    ?? "Use worker or manager.");
        if (cli.IsOn("--rotate"))
        {
            var swarm = await cli.Api.GetSwarmAsync(ct);
            await cli.Api.RotateJoinTokensAsync(swarm, worker: role == Worker, manager: role == Manager, ct);
            cli.Error.WriteLine($"The {role} join token was rotated.");
        }
        if (!cli.IsOn("--quiet"))
            await PrintAsync(cli, role, ct);
        else
            cli.Out.WriteLine(TokenOf(await cli.Api.GetSwarmAsync(ct), role));
    }

    /// <summary>Prints the join command to stdout, so that it can be piped, and the explanation to stderr.</summary>
    public static async Task PrintAsync(Invocation cli, string role, CancellationToken ct)
    {
        var token = TokenOf(await cli.Api.GetSwarmAsync(ct), role);
        var self = await NameSearch.NodeAsync(cli, NameSearch.Self, ct);
        if (self.ManagerStatus?.Addr is not { Length: > 0 } address)
        {
            cli.Error.WriteLine(
                $"To add a {role}, use this token and a manager's address: swarmnet join --token TOKEN HOST:2377");
            cli.Out.WriteLine(token);
            return;
        }
        cli.Error.WriteLine($"To add a {role}, run this on the other host:");
        cli.Error.WriteLine();
        await cli.Error.FlushAsync(ct);
        cli.Out.WriteLine($"    swarmnet join --token {token} {address}");
        await cli.Out.FlushAsync(ct);
    }

    private static string TokenOf(SwarmDto swarm, string role) =>
        (role == Manager ? swarm.JoinTokens?.Manager : swarm.JoinTokens?.Worker) is { Length: > 0 } token
            ? token
            : throw new CliException(ExitCode.Failed, $"the daemon returned no {role} join token");
}
