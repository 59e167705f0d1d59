namespace Orchestrator.Client.Commands.Services;

internal static class ServiceRemove
{
    public static CliCommand Build() => new(
        "service rm", "Remove services and stop their tasks.", (cli, ct) => BatchRun.EchoEachAsync(cli, name =>
            NameSearch.WithHintAsync(cli, ServiceClient.Kind, name, cli.Api.RemoveSingleServiceAsync, ct)))
    {
        Examples = ["swarmnet service rm web"],
        Names = ServiceClient.Kind,
    };
}
