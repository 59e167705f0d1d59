namespace Orchestrator.Client.Commands.Services;

internal static class ServiceRemove
{
    public static CliCommand Build() => new("service rm", "Remove services and stop their tasks.", RunAsync)
    {
        Examples = ["swarmnet service rm web"],
        Names = ServiceClient.Kind,
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct) => BatchRun.EchoEachAsync(
        run, name => NameSearch.WithHintAsync(run, ServiceClient.Kind, name, run.Api.RemoveSingleServiceAsync, ct));
}
