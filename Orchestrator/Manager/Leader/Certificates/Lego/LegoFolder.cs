using System.Text.Json.Nodes;

namespace Orchestrator.Manager.Leader.Certificates.Lego;

/// <summary>Temporary files for one run of the ACME client lego. They hold no secret, in case of a crash.</summary>
internal sealed class LegoFolder : IDisposable
{
    /// <summary>lego names accounts by e-mail address, but sends the address only when it registers one.</summary>
    public const string AccountName = "swarmnet";

    public string Root { get; } = Directory.CreateTempSubdirectory("swarmnet-lego-").FullName;

    public string Write(string name, string text)
    {
        var path = Path.Combine(Root, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>Writes the layouts of both lego 4 and 5. The key file is a symlink to lego's standard input.</summary>
    public void WriteAccount(AcmeAccount account)
    {
        var server = new Uri(account.DirectoryUrl).Authority.Replace(':', '_');
        var folder = Path.Combine(Root, "accounts", server, AccountName);
        var keys = Directory.CreateDirectory(Path.Combine(folder, "keys")).FullName;
        foreach (var directory in new[] { keys, folder })
            File.CreateSymbolicLink(Path.Combine(directory, $"{AccountName}.key"), "/proc/self/fd/0");
        var registration = new JsonObject
        {
            ["uri"] = account.Url, ["body"] = new JsonObject { ["status"] = "valid" },
            ["accountURL"] = account.Url, ["status"] = "valid",
        };
        var json = new JsonObject { ["email"] = AccountName, ["registration"] = registration };
        File.WriteAllText(Path.Combine(folder, "account.json"), json.ToJsonString());
    }

    /// <returns>PEM; empty if lego saved none</returns>
    public string ReadChain()
    {
        // lego saves NAME.crt and NAME.issuer.crt, so the chain has the shorter path.
        var chain = Directory.EnumerateFiles(Root, "*.crt", SearchOption.AllDirectories).MinBy(path => path.Length);
        return chain is null ? "" : File.ReadAllText(chain);
    }

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
