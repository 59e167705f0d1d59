namespace Orchestrator.Client.Commands.Secrets;

internal static class TaskFileRemove
{
    /// <param name="kind">secrets or configs</param>
    public static CliCommand Build(ArgumentKind kind)
    {
        var word = kind.Word;
        return new($"{word} rm", $"Remove {word}s that no service uses.", (run, ct) => RunAsync(run, kind, ct))
        {
            Examples = [$"swarmnet {word} rm my_{word}"],
            Names = kind,
        };
    }

    private static Task<int> RunAsync(Invocation run, ArgumentKind kind, CancellationToken ct) =>
        BatchRun.EachAsync(run, async name =>
        {
            await NameSearch.WithHintAsync(run, kind, name, (id, token) =>
                run.Api.RemoveFileAsync(kind, id, token), ct);
            run.Out.WriteLine(name);
        });
}
