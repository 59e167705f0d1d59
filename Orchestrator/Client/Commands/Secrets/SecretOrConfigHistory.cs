using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Secrets;

internal static class SecretOrConfigHistory
{
    public static CliCommand Build(ArgumentKind kind) => new(
        $"{kind.Name} history", $"Show the stored versions of a {kind.Name} and the services that use each.",
        (cli, ct) => ListOutput.TableOrJsonAsync(
            cli, () => VersionsAsync(cli, kind, cli.Arguments[0], ct), JsonText.NodeOf, Write))
    {
        Examples =
            [$"swarmnet {kind.Name} history my_{kind.Name}", $"swarmnet {kind.Name} rollback --to 2 my_{kind.Name}"],
        NameArgument = kind,
        Flags = [Flag.Format("table or json")],
    };

    /// <returns>the versions of the secret or config, newest first</returns>
    public static Task<IReadOnlyList<FileVersionDto>> VersionsAsync(
        Invocation cli, ArgumentKind kind, string name, CancellationToken ct) =>
        NameSearch.WithHintAsync(cli, kind, name, (id, token) =>
            cli.Api.ListFileVersionsAsync(kind, id, token), ct);

    private static void Write(Invocation cli, IReadOnlyList<FileVersionDto> versions)
    {
        const string PinnedSuffix = " (stays)"; // for a service that does not follow new versions
        var table = new TextTable("VERSION", "MADE", "RUNNING", "SERVICES");
        foreach (var version in versions)
        {
            var number = Numbers.Text(version.Number) + (version.Current ? " *" : "");
            var created = Ages.Ago(version.CreatedAt, cli.Now);
            var services = version.Services.Select(item => item.Name + (item.Follow == false ? PinnedSuffix : ""))
                .Concat((version.OutdatedServices ?? []).Select(name => $"{name} (old tasks)"));
            table.Add(number, created, Numbers.Text(version.Running), string.Join(", ", services));
        }
        table.WriteTo(cli.Out);
    }
}
