using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Credentials;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Images;

/// <summary>Manages the registry credentials that <c>--with-registry-auth</c> passes to a service.</summary>
internal static class RegistryLogin
{
    private const string FromInput = "--password-stdin";

    public static CliCommand BuildLogin() => new(
        "login", "Log in to an image registry and store the credentials as docker does.", LoginAsync)
    {
        Examples =
        [
            "swarmnet login --username dev registry.example.com",
            "swarmnet login --username ci --password-stdin registry.example.com <password",
        ],
        Usage = ArgumentSyntax.Optional("[REGISTRY]"),
        Flags =
        [
            Flag.Text("--username", "Registry username", alias: "-u"),
            Flag.Switch(FromInput, "Read the password from standard input (default: prompt)"),
        ],
    };

    public static CliCommand BuildLogout() => new(
        "logout", "Remove the stored credentials for an image registry.", LogoutAsync)
    {
        Examples = ["swarmnet logout registry.example.com"],
        Usage = ArgumentSyntax.Optional("[REGISTRY]"),
    };

    private static async Task LoginAsync(Invocation cli, CancellationToken ct)
    {
        var registry = Registry(cli);
        var user = cli.Text("--username") is { Length: > 0 } name
            ? name
            : throw CliException.Usage("a username is required", null, "Use: swarmnet login --username USER REGISTRY");
        var store = new CredentialStore(cli.Context);
        var credentials = new RegistryCredentials
        {
            User = user, Password = await PasswordAsync(cli, ct), Server = registry,
        };
        var token = await CheckAsync(cli, credentials, ct);
        await store.SaveAsync(registry, token.Length == 0
            ? credentials
            : new RegistryCredentials { User = user, IdentityToken = token, Server = registry }, ct);
        if (store.FileOf(registry) is { } file)
            cli.Error.WriteLine($"Warning: the password is stored unencrypted in {file}. To protect it, configure a "
                + "credential helper with credsStore in that file.");
        cli.Out.WriteLine("Login Succeeded");
    }

    private static async Task LogoutAsync(Invocation cli, CancellationToken ct)
    {
        var registry = Registry(cli);
        cli.Out.WriteLine(await new CredentialStore(cli.Context).RemoveAsync(registry, ct)
            ? $"Removed the credentials for {registry}"
            : $"Not logged in to {registry}");
    }

    private static string Registry(Invocation cli)
    {
        var registry = cli.Arguments.Count == 0 ? ImageName.DockerHub : RegistryCredentials.HostOf(cli.Arguments[0]);
        return ImageName.IsRegistry(registry)
            ? registry
            : throw CliException.Usage(
                $"\"{cli.Arguments[0]}\" is not a valid registry", null, "Example: registry.example.com:5000");
    }

    private static async Task<string> PasswordAsync(Invocation cli, CancellationToken ct)
    {
        string? password;
        if (cli.IsOn(FromInput))
        {
            using var input = new StreamReader(cli.Context.OpenInput());
            password = (await input.ReadToEndAsync(ct)).TrimEnd('\r', '\n');
        }
        else
        {
            password = cli.Context.ReadSecret("Password: ");
        }
        return password is { Length: > 0 }
            ? password
            : throw CliException.Usage(
                "a password is required", null, $"Provide it with {FromInput}, or run the command in a terminal.");
    }

    /// <summary>The daemon checks the login, because the nodes pull from the registry, not the client.</summary>
    /// <returns>an identity token to store instead of the password; empty if there is none</returns>
    private static async Task<string> CheckAsync(Invocation cli, RegistryCredentials credentials, CancellationToken ct)
    {
        try
        {
            return (await cli.Api.CheckLoginAsync(credentials, ct)).IdentityToken;
        }
        catch (CliException e) when (e.Status is not null)
        {
            // A role such as deployer may not have the manager contact a registry of its choice.
            var caller = e.Status != 403 ? null : await OptionalCall.TryAsync(
                () => cli.Api.GetIdentityAsync(null, null, null, ct), failure => failure.Status is not null);
            if (caller?.Permissions.Contains("create registry-login") != false)
                throw new CliException(ExitCode.Failed, e.Message, null, "Nothing was stored.");
            cli.Error.WriteLine($"Warning: the credentials are stored without a check: {e.Message}");
            return "";
        }
    }
}
