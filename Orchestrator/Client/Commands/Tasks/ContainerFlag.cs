using System.CommandLine;

namespace Orchestrator.Client.Commands.Tasks;

internal static class ContainerFlag
{
    public const string Name = "--container";

    public static Option Create() =>
        Flag.Text(Name, "Init container or sidecar to use (default: the main container)", "name", "-c");

    public static TaskAddress AddressOf(Invocation cli, string task) =>
        new(task, cli.Text(Name) is { Length: > 0 } container ? container : null);
}

/// <param name="Task">a service, slot or task</param>
/// <param name="Container">null for the main container</param>
internal sealed record TaskAddress(string Task, string? Container = null);
