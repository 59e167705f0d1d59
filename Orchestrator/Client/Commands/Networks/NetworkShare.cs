namespace Orchestrator.Client.Commands.Networks;

internal static class NetworkShare
{
    public static CliCommand Build() => Command(
        "share", "Let the services of other namespaces join a network.", "swarmnet network share proxy blue red");

    public static CliCommand BuildUnshare() => Command(
        "unshare", "Stop sharing a network with other namespaces.", "swarmnet network unshare proxy red");

    private static CliCommand Command(string action, string summary, string example) =>
        new($"network {action}", summary, async (cli, ct) =>
        {
            await cli.Api.ChangeSharingAsync(cli.Arguments[0], action, cli.Arguments.Skip(1), ct);
            cli.Out.WriteLine(cli.Arguments[0]);
        })
        {
            Examples = [example],
            Usage = ArgumentSyntax.AtLeast(2, "NETWORK NAMESPACE..."),
            Completes = NetworkClient.Kind,
        };
}
