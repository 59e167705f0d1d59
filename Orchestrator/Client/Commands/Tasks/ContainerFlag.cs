using System.CommandLine;
using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Tasks;

internal static class ContainerFlag
{
    public const string Name = "--container";

    public static Option Create() =>
        Flag.Text(Name, "Init container or sidecar to use (default: the main container)", "name", "-c");

    public static async Task<TaskAddress> AddressAsync(Invocation cli, string task, CancellationToken ct)
    {
        if (cli.Text(Name) is not { Length: > 0 } container)
            return new TaskAddress(task);
        await cli.Api.RequirePodsAsync(Name, ct);
        return new TaskAddress(task, container);
    }
}

/// <param name="Task">a service, slot or task</param>
/// <param name="Container">null for the main container</param>
internal sealed record TaskAddress(string Task, string? Container = null);
