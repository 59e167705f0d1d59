using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Secrets;

internal static class SecretOrConfigListCommand
{
    /// <summary>Docker's default columns.</summary>
    private static readonly string[] SecretColumns = ["ID", "Name", "Driver", "CreatedAt", "UpdatedAt"];

    private static readonly string[] ConfigColumns = ["ID", "Name", "CreatedAt", "UpdatedAt"];

    public static CliCommand Build(ArgumentKind kind)
    {
        var noun = kind.Name;
        return new($"{noun} ls", $"List the {noun}s.", (cli, ct) => RunAsync(cli, kind, ct))
        {
            Examples = [$"swarmnet {noun} ls", $"swarmnet {noun} ls --filter label=team=a --format '{{{{.Name}}}}'"],
            Flags = [Flag.Filter("id, label, name"), Flag.Format(), Flag.Quiet()],
        };
    }

    private static async Task<int> RunAsync(Invocation cli, ArgumentKind kind, CancellationToken ct)
    {
        var files = (await cli.Api.ListFilesAsync(kind, FilterSyntax.ToJson(cli.Filters()), ct))
            .OrderBy(file => file.Spec.Name, NaturalOrder.Instance).ToList();
        new ListView<TaskFileDto>(Columns(cli.Now), kind == SecretOrConfigClient.Secret ? SecretColumns : ConfigColumns)
            .Write(cli, files, file => file.Id);
        return ExitCode.Ok;
    }

    private static Column<TaskFileDto>[] Columns(DateTimeOffset now) =>
    [
        new("ID", "ID", file => file.Id),
        new("Name", "NAME", file => file.Spec.Name ?? ""),
        new("Driver", "DRIVER", file => file.Spec.Driver?.Name ?? ""),
        new("CreatedAt", "CREATED", file => Ages.Ago(file.CreatedAt, now)),
        new("UpdatedAt", "UPDATED", file => Ages.Ago(file.UpdatedAt, now)),
        new("Labels", "LABELS", file => TextFormat.Labels(file.Spec.Labels)),
    ];
}
