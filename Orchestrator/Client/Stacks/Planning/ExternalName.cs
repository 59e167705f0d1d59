using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Networks, volumes, secrets and configs that others made.</summary>
internal static class ExternalName
{
    private const string External = "external";
    private const string Name = "name";

    /// <returns>null when the stack makes it itself</returns>
    public static string? Of(Section thing, string key)
    {
        var name = thing.Text(Name);
        if (thing.Find(External) is YamlMap)
        {
            var part = thing.Part(External)!;
            name = part.Text(Name) ?? name;
            part.Close();
        }
        else if (thing.Flag(External) != true)
        {
            return null;
        }
        foreach (var entry in thing.Entries)
            if (entry.Key is not (External or Name) && !entry.Value.IsNull && !Interpolation.IsExtension(entry.Key))
                thing.Error(entry.Key, "an external object is used as it is and cannot be configured here: remove "
                    + "either this key or external");
        thing.WarnOfUnreadExtensions();
        return name ?? key;
    }
}
