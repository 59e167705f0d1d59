using System.Globalization;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Validates secret and config references. Their existence is checked when the service is stored.</summary>
internal static class FileReferenceValidator
{
    public static void Check(ContainerSpec spec)
    {
        Check("secret", spec.Secrets);
        Check("config", spec.Configs);
        if (spec.NamesFiles)
            Variables(spec);
    }

    private static void Variables(ContainerSpec spec)
    {
        var sources = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var entry in spec.Env)
            sources[entry.Split('=', 2)[0]] = "ContainerSpec.Env";
        foreach (var (kind, references) in new[] { ("secret", spec.Secrets), ("config", spec.Configs) })
            foreach (var one in references)
            {
                if (one.VariableName() is not { } name)
                    continue;
                if (name.Length == 0 || name.Any(c => c is <= ' ' or > '~' or '='))
                    throw ApiException.Bad($"{kind} {one.Name}: '{name}' is not a valid variable name: use printable "
                        + "ASCII characters other than space and =");
                if (!sources.TryAdd(name, $"{kind} {one.Name}"))
                    throw ApiException.Bad(
                        $"variable {name} is set by both {sources[name]} and {kind} {one.Name}: remove one of them");
            }
    }

    /// <param name="kind">for the message</param>
    private static void Check(string kind, ImmutableArray<FileReference> references)
    {
        var targets = new Dictionary<string, string>(StringComparer.Ordinal);
        var paths = new Dictionary<string, FileReference>(StringComparer.Ordinal);
        foreach (var one in references)
        {
            if (one.Id.Value.Length == 0 || one.Name.Length == 0)
                throw ApiException.Bad($"malformed {kind} reference: both ID and name are required");
            if (one.Target.Length == 0)
                throw ApiException.Bad($"malformed {kind} reference, no target provided: {one.Name} needs a File.Name");
            Texts.NoZero($"{kind} {one.Name}: File.Name", one.Target);
            if (!IsNumber(one.User) || !IsNumber(one.Group))
                throw ApiException.Bad($"{kind} {one.Name}: File.UID and File.GID must be numbers, not "
                    + $"'{one.User}' and '{one.Group}'");
            if (one.IsVariable())
                continue;
            if (!targets.TryAdd(one.Target, one.Name))
                throw ApiException.Bad($"{kind} references '{targets[one.Target]}' and '{one.Name}' have a conflicting "
                    + $"target: '{one.Target}'");
            if (one.IsUpload())
            {
                if (kind != "secret" || one.UploadTarget() is not ['/', _, ..])
                    throw ApiException.Bad($"{kind} {one.Name}: File.Name '{one.Target}' is not valid: uploaded files "
                        + "need a secret, and an absolute path other than /");
                continue;
            }
            // Nodes create all of these files under one directory.
            var path = Path.GetFullPath(one.Target, "/");
            if (path[^1] == '/')
                throw ApiException.Bad($"{kind} {one.Name}: File.Name '{one.Target}' is a directory: specify a file");
            if (!paths.TryAdd(path, one))
                throw ApiException.Bad($"{kind} {one.Name}: File.Name '{one.Target}' would be the same file on the "
                    + $"nodes as '{paths[path].Target}' of {paths[path].Name}: choose another name");
        }
        foreach (var (path, one) in paths)
            for (var folder = Path.GetDirectoryName(path); folder is not null; folder = Path.GetDirectoryName(folder))
                if (paths.TryGetValue(folder, out var other))
                    throw ApiException.Bad($"{kind} {one.Name}: File.Name '{one.Target}' is inside '{other.Target}', "
                        + $"which is the target file of {other.Name}");
    }

    private static bool IsNumber(string text) =>
        text.Length == 0 || uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _);
}
