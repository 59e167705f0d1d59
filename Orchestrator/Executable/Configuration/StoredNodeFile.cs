using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orchestrator.Executable.Configuration;

/// <summary>This host's membership. Written last when the host joins, and removed first when it leaves.</summary>
public sealed record StoredNode
{
    public const int CurrentFormat = 1;

    public int Format { get; set; } = CurrentFormat;

    public string NodeId { get; set; } = "";

    public string ClusterId { get; set; } = "";

    public bool Manager { get; set; }

    /// <summary><c>ip:port</c> a manager listens on.</summary>
    public string ListenAddress { get; set; } = "";

    /// <summary>The <c>ip:port</c> at which other nodes reach this node.</summary>
    public string AdvertiseAddress { get; set; } = "";

    /// <summary>This host's IP for overlay traffic; if empty, the address that the managers observe.</summary>
    public string DataAddress { get; set; } = "";

    /// <summary>The runtime of this host's tasks: <c>docker</c> or <c>process</c>.</summary>
    public string Runtime { get; set; } = "";

    /// <summary>The <c>ip:port</c> of the managers known when this host joined or last changed its role.</summary>
    public IReadOnlyList<string> Managers { get; set; } = [];
}

[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(StoredNode))]
internal sealed partial class StoredNodeJson : JsonSerializerContext;

public sealed class StoredNodeFile(string dataDirectory)
{
    private readonly string _path = Path.Combine(dataDirectory, "node.json");

    /// <summary>This file records that the host left its cluster on purpose. It prevents automatic joins.</summary>
    public string FormerPath { get; } = Path.Combine(dataDirectory, "former-node.json");

    /// <summary>The order matters: a concurrent rename by <see cref="MarkLeft"/> must not hide both files.</summary>
    public bool IsNewHost => !File.Exists(_path) && !File.Exists(FormerPath);

    public bool HasLeft => !File.Exists(_path) && File.Exists(FormerPath);

    /// <summary>null when this host belongs to no cluster.</summary>
    /// <exception cref="OptionException">the file is damaged or newer than this version</exception>
    public StoredNode? Load()
    {
        if (!File.Exists(_path))
            return null;
        StoredNode? state;
        try
        {
            state = JsonSerializer.Deserialize(File.ReadAllBytes(_path), StoredNodeJson.Default.StoredNode);
        }
        catch (JsonException exception)
        {
            throw new OptionException($"{_path} is damaged ({exception.Message}): restore it from a backup, or remove "
                + "the data directory and join the cluster again");
        }
        if (state is null || state.Format != StoredNode.CurrentFormat)
            throw new OptionException($"{_path} has format {state?.Format}; this version supports only format "
                + $"{StoredNode.CurrentFormat}: start the version that wrote it, or a newer one");
        return state;
    }

    public void Save(StoredNode state) =>
        DurableFile.Replace(_path, JsonSerializer.SerializeToUtf8Bytes(state, StoredNodeJson.Default.StoredNode));

    public void Remove() => DurableFile.Remove(_path);

    /// <summary>Removes the membership and records its end in one step, which also works on a full disk.</summary>
    public void MarkLeft()
    {
        if (File.Exists(_path))
            File.Move(_path, FormerPath, overwrite: true);
        DurableFile.FlushDirectory(dataDirectory);
    }
}
