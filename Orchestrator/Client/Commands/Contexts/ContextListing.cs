using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Contexts;

/// <summary><c>context ls</c>, <c>show</c> and <c>inspect</c>. They print no secret and contact no cluster.</summary>
internal static class ContextListing
{
    public static CliCommand BuildList() => new("context ls", "List the contexts.", (cli, _) => List(cli))
    {
        Examples = ["swarmnet context ls"], Flags = [Flag.Format(), Flag.Quiet("Only print names")],
    };

    public static CliCommand BuildShow() => new("context show", "Print the name of the current context.", (cli, _) =>
    {
        cli.Out.WriteLine(Current(cli));
        return Task.FromResult(ExitCode.Ok);
    })
    {
        Examples = ["swarmnet context show"],
    };

    public static CliCommand BuildInspect() => new(
        "context inspect", "Show the details of contexts, without their secrets.", (cli, _) => Inspect(cli))
    {
        Examples = ["swarmnet context inspect prod", "swarmnet context inspect --format '{{.CaCertificate}}'"],
        Usage = ArgumentSyntax.AtLeast(0, "[NAME...]"),
        Flags = [Flag.Format("json, or a template like '{{.Hosts}}'", "-f")],
    };

    public static string Current(Invocation cli) => new AddressSelection(cli.Globals, cli.Context).ContextName();

    private static Task<int> List(Invocation cli)
    {
        List<string> names = [ContextStore.Default, .. ContextStore.Of(cli.Context).Names()];
        if (cli.IsOn("--quiet"))
        {
            names.ForEach(cli.Out.WriteLine);
            return Task.FromResult(ExitCode.Ok);
        }
        var current = Current(cli).Split(',');
        new ListView<(string Name, ClusterContext Saved)>(
            [
                new("Name", "NAME", row => row.Name),
                new("Current", "CURRENT", row => current.Contains(row.Name, StringComparer.Ordinal) ? "*" : ""),
                new("Hosts", "HOSTS", row => string.Join(',', row.Saved.Hosts)),
                new("Namespace", "NAMESPACE", row => row.Saved.Namespace ?? ""),
                new("Credential", "CREDENTIAL", row => CredentialOf(row.Saved)),
                new("Description", "DESCRIPTION", row => row.Saved.Description ?? ""),
            ])
            .Write(cli.Out, names.ConvertAll(name => (name, ReadOrDescribe(cli, name))), cli.Text("--format"));
        return Task.FromResult(ExitCode.Ok);
    }

    private static Task<int> Inspect(Invocation cli)
    {
        var names = cli.Arguments.Count > 0 ? cli.Arguments : Current(cli).Split(',');
        ObjectView.Write(
            cli.Out, [.. names.Select(name => Describe(cli, name, Read(cli, name)))], TemplateSchema.Open,
            cli.Text("--format"));
        return Task.FromResult(ExitCode.Ok);
    }

    private static JsonObject Describe(Invocation cli, string name, ClusterContext saved) => new()
    {
        ["Name"] = name,
        ["Description"] = saved.Description ?? "",
        ["Hosts"] = new JsonArray([.. saved.Hosts.Select(host => JsonValue.Create(host))]),
        ["SshManagers"] = new JsonArray([.. SshManagersOf(cli, name, saved).Select(host => JsonValue.Create(host))]),
        ["Namespace"] = saved.Namespace ?? "",
        ["Credential"] = CredentialOf(saved),
        ["ExpiresAt"] = (saved.Login?.ExpiresAt ?? saved.CertificateExpiry())?.UtcDateTime
            .ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) ?? "",
        ["CaCertificate"] = saved.CaCertificate ?? "",
    };

    private static IEnumerable<string> SshManagersOf(Invocation cli, string name, ClusterContext saved) =>
        name != ContextStore.Default && saved.UsesSsh
            ? new SshManagers(cli.Context, name, saved, default).Addresses.Select(address => address.ToString())
            : [];

    private static string CredentialOf(ClusterContext saved) => saved switch
    {
        { Login: { } login } => login.User,
        { Token: not null } => "token",
        { Certificate: not null } => "certificate",
        _ => "",
    };

    private static ClusterContext Read(Invocation cli, string name) => name == ContextStore.Default
        ? new ClusterContext
        {
            Hosts = [cli.Context.Variable(ApiAddress.Variable) is { Length: > 0 } host ? host : ApiAddress.Default],
        }
        : ContextStore.Of(cli.Context).Read(name);

    private static ClusterContext ReadOrDescribe(Invocation cli, string name)
    {
        try
        {
            return Read(cli, name);
        }
        catch (CliException e)
        {
            return new ClusterContext { Description = $"Error: {e.Message}" };
        }
    }
}
