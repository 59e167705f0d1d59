using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackServices
{
    public static CliCommand Build() => new("stack services", "List the services of a stack.", RunAsync)
    {
        Examples = ["swarmnet stack services shop", "swarmnet stack services --filter name=shop_web shop"],
        NameArgument = StackNames.Kind,
        Flags = [Flag.Filter("id, label, mode, name"), Flag.Format(), Flag.Quiet(), Flag.NoTrunc()],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var stack = cli.Arguments[0];
        var filters = FilterSyntax.ToJson([.. cli.Filters(), StackNames.Filter(stack)]);
        var services = await cli.Api.ListServicesAsync(filters, withStatus: !cli.IsOn("--quiet"), ct);
        if (services.Count == 0)
            cli.Error.WriteLine($"Nothing found in stack: {stack}");
        else
            ServiceListCommand.Write(cli, services);
    }
}
