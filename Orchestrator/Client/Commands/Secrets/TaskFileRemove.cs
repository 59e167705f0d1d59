namespace Orchestrator.Client.Commands.Secrets;

internal static class TaskFileRemove
{
    /// <param name="kind">secrets or configs</param>
    public static CliCommand Build(ArgumentKind kind) => new(
        $"{kind.Name} rm", $"Remove {kind.Name}s that no service uses.", (run, ct) => RunAsync(run, kind, ct))
    {
        Examples = [$"swarmnet {kind.Name} rm my_{kind.Name}"],
        Names = kind,
    };

    private static Task<int> RunAsync(Invocation run, ArgumentKind kind, CancellationToken ct) =>
        BatchRun.EchoEachAsync(run, name => NameSearch.WithHintAsync(
            run, kind, name, (id, token) => run.Api.RemoveFileAsync(kind, id, token), ct));
}
