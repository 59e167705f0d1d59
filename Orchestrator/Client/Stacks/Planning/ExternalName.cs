using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

internal static class ExternalName
{
    /// <returns>null if the object is not external</returns>
    public static string? Of(Section section, string key)
    {
        var name = section.Text("name");
        if (section.Find("external") is YamlMap)
        {
            var part = section.Child("external")!;
            name = part.Text("name") ?? name;
            part.ReportUnknownKeys();
        }
        else if (section.Flag("external") != true)
        {
            return null;
        }
        foreach (var entry in section.Entries)
            if (entry.Key is not ("external" or "name") && !entry.Value.IsNull && !Interpolation.IsExtension(entry.Key))
                section.Error(entry.Key, "an external object is used as it is and cannot be configured here: remove "
                    + "either this key or external");
        section.ReportUnknownExtensions();
        return name ?? key;
    }
}
