using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads the name of an external network, volume, secret or config.</summary>
internal static class ExternalName
{
    private const string External = "external";
    private const string Name = "name";

    /// <returns>null if the object is not external</returns>
    public static string? Of(Section section, string key)
    {
        var name = section.Text(Name);
        if (section.Find(External) is YamlMap)
        {
            var part = section.Child(External)!;
            name = part.Text(Name) ?? name;
            part.ReportUnknownKeys();
        }
        else if (section.Flag(External) != true)
        {
            return null;
        }
        foreach (var entry in section.Entries)
            if (entry.Key is not (External or Name) && !entry.Value.IsNull && !Interpolation.IsExtension(entry.Key))
                section.Error(entry.Key, "an external object is used as it is and cannot be configured here: remove "
                    + "either this key or external");
        section.WarnAboutExtensions();
        return name ?? key;
    }
}
