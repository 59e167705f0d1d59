using Orchestrator.Core.Names;

namespace Orchestrator.Client.Syntax;

public static class FileSyntax
{
    /// <summary>Parses <c>--secret</c> or <c>--config</c>: a name, or <c>source=db_password,target=password,...</c>.
    /// <c>env=NAME</c> sets a variable instead of a file, and <c>follow=false</c> pins the version.</summary>
    /// <exception cref="FormatException">the text is invalid</exception>
    public static T Parse<T>(string text) where T : class, INamedFile, new()
    {
        // Set every field, because an update keeps the stored value of an omitted one.
        var target = new FileTargetDto { Uid = "0", Gid = "0", Mode = MountSyntax.ParseMode("mode", "0444") };
        var file = new T { File = target, Follow = true };
        if (text.Contains('=', StringComparison.Ordinal))
        {
            var pairs = CsvFields.ParsePairs(text);
            var fileKey = pairs.FirstOrDefault(pair => pair.Key is "target" or "uid" or "gid" or "mode").Key;
            if (fileKey is not null && pairs.Any(pair => pair.Key == "env"))
                throw new FormatException($"{fileKey} applies to a file, and cannot be combined with env");
            foreach (var (key, value) in pairs)
                Apply(file, target, key, value);
        }
        else
            file.Name = text;
        if (string.IsNullOrEmpty(file.Name))
            throw new FormatException("source is missing: write it like my_file, or source=my_file,target=NAME");
        target.Name ??= file.Name;
        return file;
    }

    private static void Apply(INamedFile file, FileTargetDto target, string key, string? value)
    {
        switch (key)
        {
            case "source" or "src":
                file.Name = CsvFields.Required(key, value);
                return;
            case "target":
                target.Name = CsvFields.Required(key, value);
                return;
            case "env":
                target.Name = PodNames.VariableTarget + CsvFields.Required(key, value);
                return;
            case "uid":
                target.Uid = CsvFields.Required(key, value);
                return;
            case "gid":
                target.Gid = CsvFields.Required(key, value);
                return;
            case "mode":
                target.Mode = MountSyntax.ParseMode(key, CsvFields.Required(key, value));
                return;
            case "follow":
                file.Follow = CsvFields.ParseBool(key, value);
                return;
            default:
                throw new FormatException(
                    $"unknown key \"{key}\": valid keys are source, target, uid, gid, mode, follow, env");
        }
    }
}
