using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Recovery;

internal static class KeyRotate
{
    /// <summary>The old key is deleted after snapshots are written, which takes up to a minute.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(90);

    public static CliCommand Build() => new(
        "rotate-key", "Rotate this manager's Raft log key and remove the data encrypted with the old key.", RunAsync)
    {
        Examples = ["swarmnet rotate-key"],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = RequestTimeout };
        await api.RotateLogKeyAsync(ct);
        cli.Error.WriteLine("Rotated this manager's Raft log key. No data encrypted with the old key remains.");
    }
}
