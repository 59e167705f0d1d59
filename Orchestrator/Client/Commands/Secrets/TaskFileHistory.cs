using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Secrets;

internal static class TaskFileHistory
{
    /// <param name="kind">secrets or configs</param>
    public static CliCommand Build(ArgumentKind kind)
    {
        var word = kind.Word;
        return new(
            $"{word} history", $"Show the stored versions of a {word} and the services that use each.",
            (run, ct) => RunAsync(run, kind, ct))
        {
            Examples = [$"swarmnet {word} history my_{word}", $"swarmnet {word} rollback --to 2 my_{word}"],
            Usage = word.ToUpperInvariant(),
            MinArguments = 1,
            MaxArguments = 1,
            Completes = kind,
            Flags = [Flag.Format("table or json")],
        };
    }

    /// <returns>the versions, newest first</returns>
    public static Task<IReadOnlyList<FileVersionDto>> VersionsAsync(
        Invocation run, ArgumentKind kind, string name, CancellationToken ct) =>
        NameSearch.WithHintAsync(run, kind, name, (id, token) =>
            run.Api.ListFileVersionsAsync(kind, id, token), ct);

    private static async Task<int> RunAsync(Invocation run, ArgumentKind kind, CancellationToken ct)
    {
        var isJson = run.Choice("--format", "table", "json") == "json";
        var versions = await VersionsAsync(run, kind, run.Arguments[0], ct);
        if (isJson)
            run.Out.WriteLine(JsonText.Indented(TaskFileClient.ToJson(versions)));
        else
            Write(run, versions);
        return ExitCode.Ok;
    }

    private static void Write(Invocation run, IReadOnlyList<FileVersionDto> versions)
    {
        var table = new TextTable();
        table.Add("VERSION", "MADE", "RUNNING", "SERVICES");
        foreach (var version in versions)
            table.Add(
                Invariantly.Text(version.Number) + (version.Current ? " *" : ""),
                Ages.Ago(version.CreatedAt, run.Now),
                Invariantly.Text((ulong)version.Running),
                string.Join(", ", version.Services.Select(
                    service => service.Name + (service.Follow == false ? " (stays)" : ""))));
        table.WriteTo(run.Out);
    }
}
