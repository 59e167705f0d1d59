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
        if (spec.UsesFiles)
            Variables(spec);
    }

    private static void Variables(ContainerSpec spec)
    {
        var sources = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var entry in spec.Env)
            sources[entry.Split('=', 2)[0]] = "ContainerSpec.Env";
        foreach (var (kind, references) in new[] { ("secret", spec.Secrets), ("config", spec.Configs) })
            foreach (var file in references)
            {
                if (file.VariableName() is not { } name)
                    continue;
                if (name.Length == 0 || name.Any(c => c is <= ' ' or > '~' or '='))
                    throw ApiException.Bad($"{kind} {file.Name}: '{name}' is not a valid variable name: use printable "
                        + "ASCII characters other than space and =");
                if (!sources.TryAdd(name, $"{kind} {file.Name}"))
                    throw ApiException.Bad(
                        $"variable {name} is set by both {sources[name]} and {kind} {file.Name}: remove one of them");
            }
    }

    private static void Check(string kind, ImmutableArray<FileReference> references)
    {
        var targets = new Dictionary<string, string>(StringComparer.Ordinal);
        var paths = new Dictionary<string, FileReference>(StringComparer.Ordinal);
        foreach (var file in references)
        {
            if (file.Id.Value.Length == 0 || file.Name.Length == 0)
                throw ApiException.Bad($"malformed {kind} reference: both ID and name are required");
            if (file.Target.Length == 0)
                throw ApiException.Bad(
                    $"malformed {kind} reference, no target provided: {file.Name} needs a File.Name");
            TextChecks.NoNul($"{kind} {file.Name}: File.Name", file.Target);
            if (!IsNumber(file.User) || !IsNumber(file.Group))
                throw ApiException.Bad($"{kind} {file.Name}: File.UID and File.GID must be numbers, not "
                    + $"'{file.User}' and '{file.Group}'");
            if (file.IsVariable())
                continue;
            if (!targets.TryAdd(file.Target, file.Name))
                throw ApiException.Bad($"{kind} references '{targets[file.Target]}' and '{file.Name}' have a "
                    + $"conflicting target: '{file.Target}'");
            if (file.IsUpload())
            {
                if (kind != "secret" || file.UploadTarget() is not ['/', _, ..])
                    throw ApiException.Bad($"{kind} {file.Name}: File.Name '{file.Target}' is not valid: uploaded "
                        + "files need a secret, and an absolute path other than /");
                continue;
            }
            // Nodes create all of these files under one directory.
            var path = Path.GetFullPath(file.Target, "/");
            if (path[^1] == '/')
                throw ApiException.Bad($"{kind} {file.Name}: File.Name '{file.Target}' is a directory: specify a file");
            if (!paths.TryAdd(path, file))
                throw ApiException.Bad($"{kind} {file.Name}: File.Name '{file.Target}' would be the same file on the "
                    + $"nodes as '{paths[path].Target}' of {paths[path].Name}: choose another name");
        }
        RequireNotNested(kind, paths);
    }

    private static void RequireNotNested(string kind, Dictionary<string, FileReference> paths)
    {
        foreach (var (path, file) in paths)
            for (var folder = Path.GetDirectoryName(path); folder is not null; folder = Path.GetDirectoryName(folder))
                if (paths.TryGetValue(folder, out var other))
                    throw ApiException.Bad($"{kind} {file.Name}: File.Name '{file.Target}' is inside '{other.Target}', "
                        + $"which is the target file of {other.Name}");
    }

    private static bool IsNumber(string text) =>
        text.Length == 0 || uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _);
}
