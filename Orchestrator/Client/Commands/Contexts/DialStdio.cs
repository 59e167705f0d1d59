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

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        if (!run.Context.OwnsProcess || run.Address.SocketPath is null)
            throw CliException.Usage("this command needs its own process and a unix:// address");
        await using var daemon = ApiConnection.OpenRaw(run.Address);
        await using var output = run.Context.OpenOutput();
        // Either side ends the connection. A blocked read of standard input ends with the process.
        await Task.WhenAny(
            StreamCopy.CopyAsync(daemon, output, ct), run.Context.OpenInput().CopyToAsync(daemon, ct));
        return ExitCode.Ok;
    }
}
