using System.CommandLine;
using Orchestrator.Client.Commands.WebUi;

namespace Orchestrator.Client.Commands.Access;

internal static class CredentialCommands
{
    public const string RoleSyntax = "ROLE, ROLE:NAMESPACE, or ROLE:* for all namespaces";

    private static IEnumerable<Option> IssueFlags =>
    [
        Flag.Switch("--token", "Issue a bearer token instead of a client certificate, and print it"),
        Flag.Text("--for", "Lifetime of the credential (default 8760h, or 2160h for a token)", "duration"),
        Flag.Text("--output", "Context file to write, or - for standard output (default USER.context)", "file", "-o"),
        Flag.Switch("--force", "Replace the context file if it exists"),
    ];

    public static CliCommand BuildCreate() => new(
        "user create", "Create a user, and write a context file for swarmnet and docker.", (cli, ct) =>
            cli.List("--role").Count == 0
                ? throw CliException.Usage(
                    "a user needs a role", null, "Add --role viewer, deployer, operator or admin.")
                : IssueAsync(cli, "", request => cli.Api.CreateUserAsync(
                    new UserRequestDto { Name = cli.Arguments[0], Roles = cli.List("--role"), Credential = request },
                    ct), ct))
    {
        Examples =
        [
            "swarmnet user create dev --role deployer",
            "swarmnet user create lead --role operator:shop --role 'viewer:*'",
            "swarmnet user create ci --role deployer:shop --token",
        ],
        Usage = ArgumentSyntax.Exactly(1, "NAME"),
        Flags = [Flag.List("--role", $"Grant a role: {RoleSyntax}", "role"), .. IssueFlags],
    };

    public static CliCommand BuildIssue() => new(
        "user issue", "Issue another certificate or token to a user.", (cli, ct) => IssueAsync(
            cli, cli.Text("--default-namespace") ?? "",
            request => cli.Api.IssueCredentialAsync(cli.Arguments[0], request, ct), ct))
    {
        Examples = ["swarmnet user issue dev -o laptop.context", "swarmnet user issue dev --token --for 12h"],
        NameArgument = AccessClient.UserKind,
        Flags =
        [
            Flag.Text("--default-namespace", "Namespace for clients that select none, such as docker", "name"),
            .. IssueFlags,
        ],
    };

    public static CliCommand BuildRevoke() => new(
        "user revoke", "Revoke credentials of a user, and end their open streams.", async (cli, ct) =>
        {
            if (cli.IsOn("--all") == cli.Arguments.Count > 1)
                throw CliException.Usage(
                    "specify either credential IDs or --all", null, $"See: swarmnet user inspect {cli.Arguments[0]}");
            foreach (var id in cli.Arguments.Skip(1).DefaultIfEmpty("all"))
            {
                await cli.Api.RevokeCredentialAsync(cli.Arguments[0], id, ct);
                cli.Out.WriteLine(cli.IsOn("--all") ? cli.Arguments[0] : id);
            }
        })
    {
        Examples = ["swarmnet user revoke dev 3k2v9x0c8a7m5q1w4e6r8t0y2", "swarmnet user revoke --all dev"],
        Usage = ArgumentSyntax.AtLeast(1, "USER [ID...]"),
        Completes = AccessClient.UserKind,
        Flags = [Flag.Switch("--all", "Revoke all credentials of the user")],
    };

    private static async Task IssueAsync(
        Invocation cli, string ns, Func<CredentialRequestDto, Task<IssuedCredentialDto>> issue, CancellationToken ct)
    {
        var isToken = cli.IsOn("--token");
        var request = new CredentialRequestDto
        {
            Kind = isToken ? CredentialKinds.Token : CredentialKinds.Certificate,
            Seconds = cli.Parse("--for", WebUiCommand.ParseSeconds) ?? 0,
            Namespace = ns,
        };
        var path = cli.Text("--output") ?? (isToken ? null : $"{cli.Arguments[0].Replace('/', '_')}.context");
        if (path == "-" && cli.Context.OutIsTerminal)
            throw CliException.Usage("a context file is binary: redirect the output, or name a file");
        // Create the file before the request, because the server returns the credential only once.
        using var file = path is null or "-" || cli.IsDryRun ? null : cli.Context.CreateFile(path, cli.IsOn("--force"));
        var issued = await issue(request);
        cli.Error.WriteLine($"Issued {request.Kind} {issued.Id} to {issued.User} ({string.Join(", ", issued.Roles)}), "
            + $"valid until {issued.ExpiresAt:yyyy-MM-dd HH:mm} UTC.");
        if (issued.Warning is { } warning)
            cli.Error.WriteLine($"Warning: {warning}");
        if (path is null)
        {
            cli.Out.WriteLine(issued.Token);
            return;
        }
        var output = file?.Stream ?? cli.Context.OpenOutput();
        await output.WriteAsync(issued.Context, ct);
        await output.FlushAsync(ct);
        if (file is null)
            return;
        file.Publish();
        cli.Error.WriteLine($"The file is a secret, and leads to {string.Join(", ", issued.Hosts)}. Import it with:\n"
            + $"    swarmnet context import NAME {path}" + (isToken ? "" : $"\n    docker context import NAME {path}"));
        cli.Out.WriteLine(path);
    }
}
