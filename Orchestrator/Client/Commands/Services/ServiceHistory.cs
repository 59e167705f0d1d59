using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceHistory
{
    public static CliCommand Build() => new(
        "service history", "List the stored revisions of a service and the changes in each.",
        (cli, ct) => ListOutput.TableOrJsonAsync(cli, () => ReadAsync(cli, ct), JsonText.NodeOf, Write))
    {
        Examples = ["swarmnet service history web", "swarmnet service rollback --to 3 web"],
        NameArgument = ServiceClient.Kind,
        Flags = [Flag.Format("table or json"), SpecChanges.ShowValuesFlag],
    };

    private static async Task<IReadOnlyList<RevisionDto>> ReadAsync(Invocation cli, CancellationToken ct) =>
        await cli.Api.ListRevisionsAsync(
            (await NameSearch.ServiceAsync(cli, cli.Arguments[0], ct)).Id, ct, cli.IsOn(SpecChanges.ShowValues));

    private static void Write(Invocation cli, IReadOnlyList<RevisionDto> revisions)
    {
        var table = new TextTable("REVISION", "MADE", "RUNNING", "CHANGE");
        foreach (var revision in revisions.Reverse())
        {
            string[] changes = revision.Changes is { Count: > 0 } all ? [.. SpecChanges.Lines(all)]
                : [revision.Changes is null ? $"image {TextFormat.Image(revision.Image, false)}" : "none"];
            table.Add(
                Numbers.Text(revision.Number) + (revision.Current ? " *" : ""),
                Ages.Ago(revision.CreatedAt, cli.Now),
                Numbers.Text(revision.Running), changes[0]);
            foreach (var change in changes[1..])
                table.Add("", "", "", change);
            if (revision.MadeBy is { } author)
                table.Add("", "", "", $"by {author}");
        }
        table.WriteTo(cli.Out);
    }
}
