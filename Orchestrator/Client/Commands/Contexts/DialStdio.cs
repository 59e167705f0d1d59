using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Contexts;

/// <summary>The remote side of an <c>ssh://</c> address.</summary>
internal static class DialStdio
{
    public static CliCommand Build() =>
        new("system dial-stdio", "Connect standard input and output to the daemon's socket.", RunAsync)
        {
            Examples = ["swarmnet system dial-stdio"],
        };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        if (!cli.Context.OwnsProcess || cli.Address.SocketPath is null)
            throw CliException.Usage("this command needs its own process and a unix:// address");
        await using var daemon = ApiConnection.OpenRaw(cli.Address);
        await using var output = cli.Context.OpenOutput();
        // Either side ends the connection. A blocked read of standard input ends with the process.
        await Task.WhenAny(
            StreamCopy.CopyAsync(daemon, output, ct), cli.Context.OpenInput().CopyToAsync(daemon, ct));
    }
}
