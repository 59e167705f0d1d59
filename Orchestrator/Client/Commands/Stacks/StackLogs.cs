using Orchestrator.Client.Logs;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackLogs
{
    public static CliCommand Build() =>
        new("stack logs", "Show the logs of all services of a stack, in chronological order.", RunAsync)
    {
        Examples = ["swarmnet stack logs --follow shop", "swarmnet stack logs --since 10m --grep error shop"],
        NameArgument = StackNames.Kind,
        Flags = [.. LogView.Flags()],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var (stack, lines) = (cli.Arguments[0], LogView.Selection(cli));
        var services = await cli.Api.ListStackServicesAsync(stack, ct);
        var target = new LogTarget(LogScope.Stack, stack);
        if (services.Count > 0)
            return await LogView.ShowAsync(cli, target, lines, services, ct);
        var notFound = await StackNames.NoStackAsync(cli, stack, ct);
        return lines.HasPeriod ? await LogView.ShowRemovedAsync(cli, target, lines, notFound, ct) : throw notFound;
    }
}
