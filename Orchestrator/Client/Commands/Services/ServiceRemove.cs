namespace Orchestrator.Client.Commands.Services;

internal static class ServiceRemove
{
    public static CliCommand Build() => new("service rm", "Remove services and stop their tasks.", RunAsync)
    {
        Examples = ["swarmnet service rm web"],
        Names = ServiceClient.Kind,
    };

    private static Task<int> RunAsync(Invocation cli, CancellationToken ct) => BatchRun.EchoEachAsync(
        cli, name => NameSearch.WithHintAsync(cli, ServiceClient.Kind, name, cli.Api.RemoveSingleServiceAsync, ct));
}
