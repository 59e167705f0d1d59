using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Networks;

internal static class NetworkRemove
{
    /// <summary>The managers remove a network only after the tasks of removed services have stopped on it.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(150);

    public static CliCommand Build() => new("network rm", "Remove unused networks.", RunAsync)
    {
        Examples = ["swarmnet network rm my_net"],
        Names = NetworkClient.Kind,
        Flags = [Flag.Switch("--force", "Do not fail if the network does not exist", "-f")],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = RequestTimeout };
        return await BatchRun.EachAsync(cli, async name =>
        {
            try
            {
                await NameSearch.WithHintAsync(cli, NetworkClient.Kind, name, api.RemoveNetworkAsync, ct);
            }
            catch (CliException e) when (e.ExitCode == ExitCode.NotFound && cli.IsOn("--force"))
            {
                return;
            }
            cli.Out.WriteLine(name);
        });
    }
}
