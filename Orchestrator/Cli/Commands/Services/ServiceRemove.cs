namespace Orchestrator.Cli.Commands.Services;

internal static class ServiceRemove
{
    public static CliCommand Build() => new("service rm", "Remove services; their tasks stop.", RunAsync)
    {
        Examples = ["swarmnet service rm web"],
        Names = ArgumentKind.Service,
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct) => BatchRun.EachAsync(run, async name =>
    {
        await NameSearch.WithHintAsync(run, "services", name, path => run.Api.DeleteAsync(path, ct), ct);
        run.Out.WriteLine(name);
    });
}
