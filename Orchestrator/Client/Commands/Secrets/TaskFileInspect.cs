using System.Text;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Secrets;

internal static class TaskFileInspect
{
    public static CliCommand Build(ArgumentKind kind) => new(
        $"{kind.Name} inspect", Summary(kind), (run, ct) => InspectRun.ShowAsync(
            run,
            name => NameSearch.WithHintAsync(run, kind, name, (id, token) =>
                run.Api.InspectFileAsync(kind, id, token), ct),
            file => Write(run, file)))
    {
        Examples = [$"swarmnet {kind.Name} inspect --pretty my_{kind.Name}"],
        Names = kind,
        Flags = InspectRun.Flags("{{.Spec.Labels}}"),
    };

    private static string Summary(ArgumentKind kind) => kind == TaskFileClient.Secret
        ? "Show the details of secrets, without their data."
        : "Show the details of configs.";

    private static void Write(Invocation run, TaskFileDto file)
    {
        var text = new PrettyText(run.Out);
        text.Line("ID", file.Id);
        text.Line("Name", file.Spec.Name);
        text.Map("Labels", file.Spec.Labels);
        text.Line("Driver", file.Spec.Driver?.Name);
        text.Map("Driver options", file.Spec.Driver?.Options);
        text.Line("Template driver", file.Spec.Templating?.Name);
        text.Line("Created", Ages.Ago(file.CreatedAt, run.Now));
        text.Line("Updated", Ages.Ago(file.UpdatedAt, run.Now));
        if (file.Spec.Data is { } data)
        {
            text.Title("Data");
            run.Out.WriteLine(Encoding.UTF8.GetString(data.Span));
        }
    }
}
