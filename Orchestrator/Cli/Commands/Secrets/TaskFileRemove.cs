namespace Orchestrator.Cli.Commands.Secrets;

internal static class TaskFileRemove
{
    /// <param name="kind">secrets or configs</param>
    public static CliCommand Build(ArgumentKind kind)
    {
        var word = kind.Word();
        return new($"{word} rm", $"Remove {word}s that no service uses.", (run, ct) => RunAsync(run, $"{word}s", ct))
        {
            Examples = [$"swarmnet {word} rm my_{word}"],
            Names = kind,
        };
    }

    private static Task<int> RunAsync(Invocation run, string collection, CancellationToken ct) =>
        BatchRun.EachAsync(run, async name =>
        {
            await NameSearch.WithHintAsync(run, collection, name, path => run.Api.DeleteAsync(path, ct), ct);
            run.Out.WriteLine(name);
        });
}
