using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Secrets;

internal static class SecretOrConfigListCommand
{
    public static CliCommand Build(ArgumentKind kind)
    {
        var noun = kind.Name;
        return new($"{noun} ls", $"List the {noun}s.", (cli, ct) => RunAsync(cli, kind, ct))
        {
            Examples = [$"swarmnet {noun} ls", $"swarmnet {noun} ls --filter label=team=a --format '{{{{.Name}}}}'"],
            Flags = [Flag.Filter("id, label, name"), Flag.Format(), Flag.Quiet()],
        };
    }

    private static async Task RunAsync(Invocation cli, ArgumentKind kind, CancellationToken ct)
    {
        var files = (await cli.Api.ListFilesAsync(kind, FilterSyntax.ToJson(cli.Filters()), ct))
            .OrderBy(file => file.Spec.Name, NaturalOrder.Instance).ToList();
        new ListView<TaskFileDto>(Columns(kind, cli.Now)).Write(cli, files, file => file.Id);
    }

    /// <summary>The columns that are shown by default are Docker's.</summary>
    private static Column<TaskFileDto>[] Columns(ArgumentKind kind, DateTimeOffset now) =>
    [
        new("ID", "ID", file => file.Id),
        new("Name", "NAME", file => file.Spec.Name ?? ""),
        new("Driver", "DRIVER", file => file.Spec.Driver?.Name ?? "", IsShown: kind == SecretOrConfigClient.Secret),
        new("CreatedAt", "CREATED", file => Ages.Ago(file.CreatedAt, now)),
        new("UpdatedAt", "UPDATED", file => Ages.Ago(file.UpdatedAt, now)),
        new("Labels", "LABELS", file => TextFormat.Labels(file.Spec.Labels), IsShown: false),
        new("CreatedTime", file => JsonText.Time(file.CreatedAt)),
        new("UpdatedTime", file => JsonText.Time(file.UpdatedAt)),
    ];
}
