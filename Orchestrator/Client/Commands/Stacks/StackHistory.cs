using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackHistory
{
    private const int ShortCommit = 12;

    public static CliCommand Build() => new(
        "stack history", "List the stored deployments of a stack and the changes in each.", RunAsync)
    {
        Examples = ["swarmnet stack history shop", "swarmnet stack rollback --to 3 shop"],
        NameArgument = StackNames.Kind,
        Flags = [Flag.Format("table or json"), SpecChanges.ShowValuesFlag],
    };

    /// <summary>Sends a request about the history of the command's stack.</summary>
    public static Task<T> ReadAsync<T>(Invocation cli, Func<string, Task<T>> read)
    {
        var stack = StackNames.Check(cli.Arguments[0]);
        if (stack == StackNames.Applied)
            throw CliException.Usage(
                "applied objects have no stack history", null, "Use: swarmnet service history SERVICE");
        return read(stack);
    }

    private static async Task RunAsync(Invocation cli, CancellationToken ct) => await ListOutput.TableOrJsonAsync(
        cli, () => ReadAsync(cli, name => cli.Api.ListStackRevisionsAsync(name, cli.IsOn(SpecChanges.ShowValues), ct)),
        StackHistoryClient.ToJson, Write);

    private static void Write(Invocation cli, IReadOnlyList<StackRevisionDto> revisions)
    {
        var table = new TextTable("REVISION", "MADE", "STATUS", "CHANGE");
        foreach (var revision in revisions.Reverse())
        {
            var runs = (revision.OneShots ?? []).Select(name => $"run of one-shot {name}");
            var lines = revision.Changes.SelectMany(Lines).Concat(runs).DefaultIfEmpty("none").ToList();
            if (revision.RollbackTo is { } target)
                lines.Insert(0, $"rollback to revision {Numbers.Text(target)}");
            if (revision.MadeBy is { } author)
                lines.Add($"by {author}");
            if (revision.ClientLogin is { } login)
                lines.Add($"login {SanitizedText.Of(login)} (stated by the client)");
            if (revision.Commit is { } commit)
                lines.Add(LineOf(commit));
            if (revision.ImageCommit is { } built)
                lines.Add($"images built from {LineOf(built)}");
            table.Add(
                Numbers.Text(revision.Number) + (revision.Current ? " *" : ""),
                Ages.Ago(revision.CreatedAt, cli.Now), revision.Status, lines[0]);
            foreach (var line in lines.Skip(1))
                table.Add("", "", "", line);
        }
        table.WriteTo(cli.Out);
    }

    private static string LineOf(GitCommitDto commit) => SanitizedText.Of(
        $"commit {string.Concat(commit.Id.Take(ShortCommit))}{(commit.Dirty ? " with uncommitted changes" : "")}"
        + (commit.Subject.Length > 0 ? $": {commit.Subject}" : ""));

    private static IEnumerable<string> Lines(StackChangeDto change)
    {
        var subject = $"{change.Kind.Replace('-', ' ')} {change.Name}";
        return change switch
        {
            { Action: StackChangeDto.Create, Fields: [{ After: { } image }] } =>
                [$"+ {subject}: image {TextFormat.Image(image, false)}"],
            { Action: StackChangeDto.Create } => [$"+ {subject}"],
            { Action: StackChangeDto.Remove } => [$"- {subject}"],
            { Fields: [_, ..] fields } => SpecChanges.Lines(fields).Select(line => $"~ {subject}: {line}"),
            _ => [$"~ {subject}"],
        };
    }
}
