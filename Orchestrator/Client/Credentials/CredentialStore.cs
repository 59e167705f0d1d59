using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;
using Orchestrator.Core.Images;
using static Orchestrator.Core.Images.RegistryLogins;

namespace Orchestrator.Client.Credentials;

/// <summary>The user's registry credentials, kept as docker keeps them: in config.json or a helper.</summary>
internal sealed class CredentialStore(CliContext context)
{
    /// <summary>The username that marks the secret as an identity token.</summary>
    private const string TokenUser = "<token>";

    /// <summary>The helper protocol's only sign of a missing entry. Every failure has the same exit code.</summary>
    private const string NotFound = "credentials not found in native keychain";

    private readonly DockerConfig _config = DockerConfig.Load(context);

    /// <summary>The file with the registry's plain-text credentials; null if a helper stores them.</summary>
    public string? FileOf(string registry) => _config.HelperOf(ServerOf(registry)) is null ? _config.Path : null;

    /// <returns>null if no credentials are stored</returns>
    /// <exception cref="CliException">the helper has failed, as with a locked store</exception>
    public async Task<RegistryCredentials?> FindAsync(string registry, CancellationToken ct)
    {
        var server = ServerOf(registry);
        if (_config.HelperOf(server) is not { } helper)
            return _config.Find(server);
        return await FindEntryAsync(helper, server, ct) is { } entry ? Read(entry, helper, server) : null;
    }

    public async Task SaveAsync(string registry, RegistryCredentials credentials, CancellationToken ct)
    {
        var server = ServerOf(registry);
        var helper = _config.HelperOf(server);
        if (helper is not null)
            await CallHelperAsync(helper, "store", HelperEntry(server, credentials), ct);
        _config.Put(server, helper is null ? credentials : null);
        _config.Save();
    }

    private static string HelperEntry(string server, RegistryCredentials credentials)
    {
        var isToken = credentials.IdentityToken is { Length: > 0 };
        return JsonText.Compact(new JsonObject
        {
            ["ServerURL"] = server,
            ["Username"] = isToken ? TokenUser : credentials.User,
            ["Secret"] = isToken ? credentials.IdentityToken : credentials.Password,
        });
    }

    public async Task<bool> RemoveAsync(string registry, CancellationToken ct)
    {
        var server = ServerOf(registry);
        var helper = _config.HelperOf(server);
        var isStored = helper is not null && await FindEntryAsync(helper, server, ct) is not null;
        if (isStored)
            await CallHelperAsync(helper!, "erase", server, ct);
        if (!_config.Remove(server))
            return isStored;
        _config.Save();
        return true;
    }

    private async Task<string?> FindEntryAsync(string helper, string server, CancellationToken ct)
    {
        var response = await context.RunHelper(helper, "get", server, ct);
        if (response.ExitCode == 0)
            return response.Output;
        return response.Output.Contains(NotFound, StringComparison.OrdinalIgnoreCase)
            ? null
            : throw Failure(helper, "get", response);
    }

    private async Task CallHelperAsync(string helper, string action, string input, CancellationToken ct)
    {
        var response = await context.RunHelper(helper, action, input, ct);
        if (response.ExitCode != 0)
            throw Failure(helper, action, response);
    }

    /// <summary>A helper without output may have written its reason to the terminal.</summary>
    private static CliException Failure(string helper, string action, ProgramOutcome response) => new(
        ExitCode.Failed, $"docker-credential-{helper} {action} failed: "
            + (response.Output.Length > 0 ? response.Output : $"exit code {response.ExitCode}"));

    private static RegistryCredentials Read(string json, string helper, string server)
    {
        try
        {
            var response = JsonNode.Parse(json)!;
            var (user, secret) = (response["Username"]!.GetValue<string>(), response["Secret"]!.GetValue<string>());
            return user == TokenUser
                ? new RegistryCredentials { IdentityToken = secret, Server = server }
                : new RegistryCredentials { User = user, Password = secret, Server = server };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or NullReferenceException)
        {
            // The output may contain a secret, so the error omits it.
            throw new CliException(ExitCode.Failed, $"docker-credential-{helper} get returned no Username and Secret");
        }
    }
}
