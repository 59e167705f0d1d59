using System.Text.Json.Nodes;

namespace Orchestrator.Manager.Leader.Certificates.Lego;

/// <summary>The temporary files of one run of lego. None holds a secret, so a crash leaves none on disk.</summary>
internal sealed class LegoFolder : IDisposable
{
    /// <summary>lego names accounts by e-mail address, but sends the address only when it registers one.</summary>
    public const string AccountName = "swarmnet";

    public string Root { get; } = Directory.CreateTempSubdirectory("swarmnet-lego-").FullName;

    /// <returns>the file's path</returns>
    public string Write(string name, string text)
    {
        var path = Path.Combine(Root, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>In the layouts of both lego 4 and lego 5. lego reads the key from its standard input.</summary>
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
        // The other file is NAME.issuer.crt.
        var chain = Directory.EnumerateFiles(Root, "*.crt", SearchOption.AllDirectories).MinBy(path => path.Length);
        return chain is null ? "" : File.ReadAllText(chain);
    }

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
