using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackListCommand
{
    private static readonly Column<IGrouping<string, ServiceDto>>[] Columns =
    [
        new("Name", "NAME", stack => stack.Key),
        new("Services", "SERVICES", stack => Numbers.Text(stack.Count())),
    ];

    public static CliCommand Build() => new("stack ls", "List the stacks, with the number of their services.", RunAsync)
    {
        Examples = ["swarmnet stack ls", "swarmnet stack ls --format '{{.Name}}'"],
        Flags = [Flag.Quiet("Only print names"), Flag.Format()],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct) =>
        new ListView<IGrouping<string, ServiceDto>>(Columns)
            .Write(cli, await StackNames.ListAsync(cli, ct), stack => stack.Key);
}
