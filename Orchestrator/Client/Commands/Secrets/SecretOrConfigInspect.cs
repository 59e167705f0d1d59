using System.Text;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Secrets;

internal static class SecretOrConfigInspect
{
    public static CliCommand Build(ArgumentKind kind) => new(
        $"{kind.Name} inspect", Summary(kind), (cli, ct) => InspectRun.ShowAsync(
            cli,
            name => NameSearch.WithHintAsync(cli, kind, name, (id, token) =>
                cli.Api.InspectFileAsync(kind, id, token), ct),
            file => Write(cli, file)))
    {
        Examples = [$"swarmnet {kind.Name} inspect --pretty my_{kind.Name}"],
        Names = kind,
        Flags = InspectRun.Flags("{{.Spec.Labels}}"),
    };

    private static string Summary(ArgumentKind kind) => kind == SecretOrConfigClient.Secret
        ? "Show the details of secrets, without their data."
        : "Show the details of configs.";

    private static void Write(Invocation cli, TaskFileDto file)
    {
        var text = new PrettyText(cli.Out);
        text.Line("ID", file.Id);
        text.Line("Name", file.Spec.Name);
        text.Map("Labels", file.Spec.Labels);
        text.Line("Driver", file.Spec.Driver?.Name);
        text.Map("Driver options", file.Spec.Driver?.Options);
        text.Line("Template driver", file.Spec.Templating?.Name);
        text.Line("Created", Ages.Ago(file.CreatedAt, cli.Now));
        text.Line("Updated", Ages.Ago(file.UpdatedAt, cli.Now));
        if (file.Spec.Data is { } data)
        {
            text.Title("Data");
            cli.Out.WriteLine(Encoding.UTF8.GetString(data.Span));
        }
    }
}
