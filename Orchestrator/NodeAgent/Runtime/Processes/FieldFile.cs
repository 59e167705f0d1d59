using System.Text;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// A small file of NUL-terminated <c>name=value</c> entries; NUL cannot occur in an argument, variable or path.
/// Old shims and new daemons read each other's files, so unknown names are skipped and absent ones are empty.
/// JSON is avoided to keep the shim small.
/// </summary>
internal sealed class FieldFile
{
    private readonly List<KeyValuePair<string, string>> _fields = [];

    internal void Add(string name, string value)
    {
        if (value.Length > 0)
            _fields.Add(new(name, value));
    }

    internal void AddAll(string name, IEnumerable<string> values)
    {
        foreach (var value in values)
            _fields.Add(new(name, value));
    }

    internal void Add(string name, long value)
    {
        if (value != 0)
            _fields.Add(new(name, value.ToString()));
    }

    internal string Text(string name) => _fields.Find(entry => entry.Key == name).Value ?? "";

    internal long Number(string name) => long.TryParse(Text(name), out var number) ? number : 0;

    internal ImmutableArray<string> All(string name)
    {
        var values = ImmutableArray.CreateBuilder<string>();
        foreach (var field in _fields)
            if (field.Key == name)
                values.Add(field.Value);
        return values.ToImmutable();
    }

    /// <summary>Writes atomically, readable by the owner only: the environment may hold secrets.</summary>
    internal void Save(string path) => DurableFile.Replace(path, ToBytes());

    internal byte[] ToBytes()
    {
        var text = new StringBuilder();
        foreach (var field in _fields)
            text.Append(field.Key).Append('=').Append(field.Value).Append('\0');
        return Encoding.UTF8.GetBytes(text.ToString());
    }

    /// <returns>null when there is no such file</returns>
    internal static FieldFile? Load(string path)
    {
        try
        {
            return Parse(File.ReadAllText(path));
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    internal static FieldFile Parse(string text)
    {
        var fields = new FieldFile();
        foreach (var entry in text.Split('\0', StringSplitOptions.RemoveEmptyEntries))
            if (entry.Split('=', 2) is [{ Length: > 0 } name, var value])
                fields._fields.Add(new(name, value));
        return fields;
    }
}
