using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Secrets;

internal static class SecretOrConfigHistory
{
    public static CliCommand Build(ArgumentKind kind) => new(
        $"{kind.Name} history", $"Show the stored versions of a {kind.Name} and the services that use each.",
        (cli, ct) => ListOutput.TableOrJsonAsync(
            cli, () => VersionsAsync(cli, kind, cli.Arguments[0], ct), SecretOrConfigClient.ToJson, Write))
    {
        Examples =
            [$"swarmnet {kind.Name} history my_{kind.Name}", $"swarmnet {kind.Name} rollback --to 2 my_{kind.Name}"],
        NameArgument = kind,
        Flags = [Flag.Format("table or json")],
    };

    /// <returns>the versions, newest first</returns>
    public static Task<IReadOnlyList<FileVersionDto>> VersionsAsync(
        Invocation cli, ArgumentKind kind, string name, CancellationToken ct) =>
        NameSearch.WithHintAsync(cli, kind, name, (id, token) =>
            cli.Api.ListFileVersionsAsync(kind, id, token), ct);

    private static void Write(Invocation cli, IReadOnlyList<FileVersionDto> versions)
    {
        var table = new TextTable();
        table.Add("VERSION", "MADE", "RUNNING", "SERVICES"); // MADE is the creation time
        foreach (var version in versions)
            table.Add(
                Numbers.Text(version.Number) + (version.Current ? " *" : ""),
                Ages.Ago(version.CreatedAt, cli.Now),
                Numbers.Text((ulong)version.Running),
                string.Join(", ", version.Services.Select( // a service that does not follow is pinned to this version
                    service => service.Name + (service.Follow == false ? " (stays)" : ""))));
        table.WriteTo(cli.Out);
    }
}
