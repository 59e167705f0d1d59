using System.Globalization;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.WebUi;
using Orchestrator.Client.Upgrades;

namespace Orchestrator.Client.Commands.Clustering;

internal static class JoinTokenCommand
{
    public const string Worker = "worker";
    public const string Manager = "manager";

    public static CliCommand Build() =>
        new("join-token", "Show the command that joins a host to the cluster, or rotate the join token.", RunAsync)
    {
        Examples =
        [
            "swarmnet join-token worker", "swarmnet join-token --for 1h worker", "swarmnet join-token --rotate manager",
        ],
        Usage = ArgumentSyntax.Exactly(1, "worker|manager"),
        Choices = [Worker, Manager],
        Flags =
        [
            Flag.Text("--for", "Print a token that expires after this time, such as 1h or 7d", "duration"),
            Flag.Switch("--rotate", "Rotate the join token; all earlier tokens of the role stop working"),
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
        var lifetime = cli.Parse("--for", WebUiCommand.ParseSeconds);
        if (lifetime is not null)
            await ExpiringJoinTokens.RequireSupportAsync(cli.Api, ct);
        if (cli.IsOn("--rotate"))
        {
            var swarm = await cli.Api.GetSwarmAsync(ct);
            await cli.Api.RotateJoinTokensAsync(swarm, worker: role == Worker, manager: role == Manager, ct);
            cli.Error.WriteLine($"The {role} join token was rotated.");
        }
        var token = TokenOf(await cli.Api.GetSwarmAsync(ct), role);
        if (lifetime is { } seconds)
            token = await WithExpiryAsync(cli, token, seconds, ct);
        if (!cli.IsOn("--quiet"))
            await PrintAsync(cli, role, token, ct);
        else
            cli.Out.WriteLine(token);
    }

    public static async Task PrintAsync(Invocation cli, string role, CancellationToken ct) =>
        await PrintAsync(cli, role, TokenOf(await cli.Api.GetSwarmAsync(ct), role), ct);

    /// <summary>Counts from a manager's clock, because a manager checks the expiry.</summary>
    private static async Task<string> WithExpiryAsync(Invocation cli, string token, long seconds, CancellationToken ct)
    {
        var now = DateTimeOffset.Parse((await cli.Api.GetInfoAsync(ct)).SystemTime, CultureInfo.InvariantCulture);
        var expiry = now.AddSeconds(seconds);
        if (!cli.IsOn("--quiet"))
            cli.Error.WriteLine($"The token expires at {expiry:u}.");
        return ExpiringJoinToken.Derive(token, expiry);
    }

    /// <summary>Prints the join command to stdout, so that it can be piped, and the explanation to stderr.</summary>
    private static async Task PrintAsync(Invocation cli, string role, string token, CancellationToken ct)
    {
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
