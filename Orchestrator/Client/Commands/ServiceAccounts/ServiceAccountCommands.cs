using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.ServiceAccounts;

internal static class ServiceAccountCommands
{
    public static CliCommand BuildCreate() => new(
        "service-account create",
        "Create a service account. The tasks of a service with --service-account NAME get tokens with its roles.",
        CreateAsync)
    {
        Examples = ["swarmnet service-account create monitor --role viewer"],
        Usage = ArgumentSyntax.Exactly(1, "NAME"),
        Flags = [Flag.List("--role", "Role to grant: ROLE, ROLE:NAMESPACE or ROLE:* (required)", "role")],
    };

    public static CliCommand BuildList() => new("service-account ls", "List service accounts.", ListAsync)
    {
        Examples = ["swarmnet service-account ls"], Flags = [Flag.Format(), Flag.Quiet("Only print names")],
    };

    public static CliCommand BuildRemove() => new(
        "service-account rm", "Remove service accounts. Their tokens stop working at once.",
        (cli, ct) => BatchRun.EachAsync(cli, name => cli.Api.RemoveServiceAccountAsync(name, ct)))
    {
        Examples = ["swarmnet service-account rm monitor"], Names = ServiceAccountClient.Kind,
    };

    private static async Task CreateAsync(Invocation cli, CancellationToken ct)
    {
        if (cli.List("--role") is not { Count: > 0 } roles)
            throw CliException.Usage("--role is required, such as --role viewer");
        await cli.Api.CreateServiceAccountAsync(new() { Name = cli.Arguments[0], Roles = roles }, ct);
        cli.Out.WriteLine(cli.Arguments[0]);
    }

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        var view = new ListView<ServiceAccountDto>(
            [
                new("Name", "NAME", account => account.Name),
                new("Roles", "ROLES", account => string.Join(", ", account.Roles)),
                new("Services", "SERVICES", account => string.Join(", ", account.Services)),
            ]);
        view.Write(cli, await cli.Api.ListServiceAccountsAsync(ct), account => account.Name);
    }
}
