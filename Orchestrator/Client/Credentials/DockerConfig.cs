using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Commands;
using Orchestrator.Client.Rendering;
using Orchestrator.Core.Images;
using static Orchestrator.Core.Images.RegistryLogins;

namespace Orchestrator.Client.Credentials;

/// <summary>The credentials in Docker's <c>config.json</c>. Other settings are preserved for docker itself.</summary>
internal sealed class DockerConfig(CliContext context, string path, JsonObject content)
{
    private const string Logins = "auths";

    public string Path => path;

    /// <summary>Empty when there is no such file.</summary>
    /// <exception cref="CliException">the file cannot be read or parsed</exception>
    public static DockerConfig Load(CliContext context)
    {
        var path = System.IO.Path.Combine(DirectoryOf(context), "config.json");
        try
        {
            var text = UserFile.DecodeLeniently(context.ReadFile(path));
            return new DockerConfig(context, path, text.Trim().Length == 0 ? [] : JsonNode.Parse(text)!.AsObject());
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return new DockerConfig(context, path, []);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(ExitCode.Failed, $"cannot read {path}: {e.Message}");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or NullReferenceException)
        {
            throw new CliException(
                ExitCode.Failed, $"{path} is not a JSON object: {e.Message}", null,
                "Fix the file, or set DOCKER_CONFIG to another directory.");
        }
    }

    /// <summary>The server's credential helper; null if this file stores its credentials.</summary>
    public string? HelperOf(string server)
    {
        var registryHelper = (content["credHelpers"] as JsonObject)?
            .FirstOrDefault(entry => IsSame(entry.Key, server)).Value;
        return Text(registryHelper) ?? Text(content["credsStore"]);
    }

    /// <summary>null if the file has no credentials for the server.</summary>
    public RegistryCredentials? Find(string server)
    {
        try
        {
            return RegistryLogins.Find(content[Logins], server);
        }
        catch (FormatException)
        {
            throw new CliException(
                ExitCode.Failed, $"the credentials of {server} in {Path} cannot be read", null,
                $"Log in again: swarmnet login {RegistryCredentials.HostOf(server)}");
        }
    }

    /// <param name="login">null records only the server, whose credentials a helper stores</param>
    public void Put(string server, RegistryCredentials? login)
    {
        Remove(server);
        if (content[Logins] is not JsonObject logins)
            content[Logins] = logins = [];
        var entry = new JsonObject();
        if (login is not null)
            entry["auth"] = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{login.User}:{login.Password}"));
        if (login?.IdentityToken is { Length: > 0 } token)
            entry["identitytoken"] = token;
        logins[server] = entry;
    }

    public bool Remove(string server)
    {
        if (content[Logins] is not JsonObject logins)
            return false;
        var known = logins.Select(entry => entry.Key).Where(key => IsSame(key, server)).ToArray();
        foreach (var key in known)
            logins.Remove(key);
        return known.Length > 0;
    }

    /// <summary>Indents with tabs, as docker does.</summary>
    /// <exception cref="CliException">the write failed; the old file is unchanged</exception>
    public void Save() => FileErrors.OrThrow(
        () => context.WriteSecretFile(Path, Encoding.UTF8.GetBytes(JsonText.TabIndented(content))),
        e => new CliException(ExitCode.Failed, $"cannot write {Path}: {e.Message}"));

    private static string DirectoryOf(CliContext context)
    {
        if (context.Variable("DOCKER_CONFIG") is { Length: > 0 } directory)
            return directory;
        return context.Variable("HOME") is { Length: > 0 } home
            ? System.IO.Path.Combine(home, ".docker")
            : throw new CliException(
                ExitCode.Failed, "cannot locate the credentials file: neither DOCKER_CONFIG nor HOME is set");
    }
}
