using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Contexts;

/// <summary><c>context ls</c>, <c>show</c> and <c>inspect</c>. They print no secret and contact no cluster.</summary>
internal static class ContextListing
{
    private static readonly string[] Shown = ["Name", "Current", "Hosts", "Namespace", "Credential", "Description"];

    public static CliCommand BuildList() => new("context ls", "List the contexts.", (run, _) => List(run))
    {
        Examples = ["swarmnet context ls"], Flags = [Flag.Format(), Flag.Quiet("Only print names")],
    };

    public static CliCommand BuildShow() => new("context show", "Print the name of the current context.", (run, _) =>
    {
        run.Out.WriteLine(Current(run));
        return Task.FromResult(ExitCode.Ok);
    })
    {
        Examples = ["swarmnet context show"],
    };

    public static CliCommand BuildInspect() => new(
        "context inspect", "Show the details of contexts, without their secrets.", (run, _) => Inspect(run))
    {
        Examples = ["swarmnet context inspect prod", "swarmnet context inspect --format '{{.CaCertificate}}'"],
        Usage = "[NAME...]", MaxArguments = CliCommand.Unlimited,
        Flags = [Flag.Format("json, or a template like '{{.Hosts}}'", "-f")],
    };

    public static string Current(Invocation run) => new AddressSelection(run.Globals, run.Context).ContextName();

    private static Task<int> List(Invocation run)
    {
        List<string> names = [ContextStore.Default, .. ContextStore.Of(run.Context).Names()];
        if (run.IsOn("--quiet"))
        {
            names.ForEach(run.Out.WriteLine);
            return Task.FromResult(ExitCode.Ok);
        }
        var current = Current(run).Split(',');
        new ListView<(string Name, ClusterContext Saved)>(
            [
                new("Name", "NAME", row => row.Name),
                new("Current", "CURRENT", row => current.Contains(row.Name, StringComparer.Ordinal) ? "*" : ""),
                new("Hosts", "HOSTS", row => string.Join(',', row.Saved.Hosts)),
                new("Namespace", "NAMESPACE", row => row.Saved.Namespace ?? ""),
                new("Credential", "CREDENTIAL", row => CredentialOf(row.Saved)),
                new("Description", "DESCRIPTION", row => row.Saved.Description ?? ""),
            ],
            Shown).Write(run.Out, names.ConvertAll(name => (name, ReadOrDescribe(run, name))), run.Text("--format"));
        return Task.FromResult(ExitCode.Ok);
    }

    private static Task<int> Inspect(Invocation run)
    {
        var names = run.Arguments.Count > 0 ? run.Arguments : Current(run).Split(',');
        ObjectView.Write(
            run.Out, [.. names.Select(name => Describe(name, Read(run, name)))], TemplateSchema.Open,
            run.Text("--format"));
        return Task.FromResult(ExitCode.Ok);
    }

    private static JsonObject Describe(string name, ClusterContext saved) => new()
    {
        ["Name"] = name,
        ["Description"] = saved.Description ?? "",
        ["Hosts"] = new JsonArray([.. saved.Hosts.Select(host => JsonValue.Create(host))]),
        ["Namespace"] = saved.Namespace ?? "",
        ["Credential"] = CredentialOf(saved),
        ["ExpiresAt"] = (saved.Login?.ExpiresAt ?? saved.CertificateExpiry())?.UtcDateTime
            .ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) ?? "",
        ["CaCertificate"] = saved.CaCertificate ?? "",
    };

    private static string CredentialOf(ClusterContext saved) => saved switch
    {
        { Login: { } login } => login.User,
        { Token: not null } => "token",
        { Certificate: not null } => "certificate",
        _ => "",
    };

    private static ClusterContext Read(Invocation run, string name) => name == ContextStore.Default
        ? new ClusterContext
        {
            Hosts = [run.Context.Variable(ApiAddress.Variable) is { Length: > 0 } host ? host : ApiAddress.Default],
        }
        : ContextStore.Of(run.Context).Read(name);

    private static ClusterContext ReadOrDescribe(Invocation run, string name)
    {
        try
        {
            return Read(run, name);
        }
        catch (CliException e)
        {
            return new ClusterContext { Description = $"Error: {e.Message}" };
        }
    }
}
