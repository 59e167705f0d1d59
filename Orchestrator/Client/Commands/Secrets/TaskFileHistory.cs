using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Secrets;

internal static class TaskFileHistory
{
    /// <param name="kind">secrets or configs</param>
    public static CliCommand Build(ArgumentKind kind) => new(
        $"{kind.Name} history", $"Show the stored versions of a {kind.Name} and the services that use each.",
        (run, ct) => ListOutput.TableOrJsonAsync(
            run, () => VersionsAsync(run, kind, run.Arguments[0], ct), TaskFileClient.ToJson, Write))
    {
        Examples =
            [$"swarmnet {kind.Name} history my_{kind.Name}", $"swarmnet {kind.Name} rollback --to 2 my_{kind.Name}"],
        OneName = kind,
        Flags = [Flag.Format("table or json")],
    };

    /// <returns>the versions, newest first</returns>
    public static Task<IReadOnlyList<FileVersionDto>> VersionsAsync(
        Invocation run, ArgumentKind kind, string name, CancellationToken ct) =>
        NameSearch.WithHintAsync(run, kind, name, (id, token) =>
            run.Api.ListFileVersionsAsync(kind, id, token), ct);

    private static void Write(Invocation run, IReadOnlyList<FileVersionDto> versions)
    {
        var table = new TextTable();
        table.Add("VERSION", "MADE", "RUNNING", "SERVICES");
        foreach (var version in versions)
            table.Add(
                Numbers.Text(version.Number) + (version.Current ? " *" : ""),
                Ages.Ago(version.CreatedAt, run.Now),
                Numbers.Text((ulong)version.Running),
                string.Join(", ", version.Services.Select(
                    service => service.Name + (service.Follow == false ? " (stays)" : ""))));
        table.WriteTo(run.Out);
    }
}
