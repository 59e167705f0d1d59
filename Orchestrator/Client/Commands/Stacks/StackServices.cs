using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackServices
{
    public static CliCommand Build() => new("stack services", "List the services of a stack.", RunAsync)
    {
        Examples = ["swarmnet stack services shop", "swarmnet stack services --filter name=shop_web shop"],
        OneName = StackNames.Kind,
        Flags = [Flag.Filter("id, label, mode, name"), Flag.Format(), Flag.Quiet(), Flag.NoTrunc()],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var stack = run.Arguments[0];
        var filters = FilterSyntax.ToJson([.. run.Filters(), StackNames.Filter(stack)]);
        var services = await run.Api.ListServicesAsync(filters, withStatus: !run.IsOn("--quiet"), ct);
        if (services.Count == 0)
            run.Error.WriteLine($"Nothing found in stack: {stack}");
        else
            ServiceListCommand.Write(run, services);
        return ExitCode.Ok;
    }
}
