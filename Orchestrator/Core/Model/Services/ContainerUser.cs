using System.Globalization;

namespace Orchestrator.Core.Model;

/// <summary>Reads <see cref="ContainerSpec.User"/>, which has the form <c>[USER][:GROUP]</c>.</summary>
public static class ContainerUser
{
    /// <summary>Empty if the image decides.</summary>
    public static string UserOf(string user) => HasOnlyGroup(user) ? "" : user.Split(':')[0];

    /// <summary><c>-:GROUP</c>, which keeps the image's user. In Docker's <c>:GROUP</c> the user is root.</summary>
    public static bool HasOnlyGroup(string user) => user is ['-', ':', _, ..];

    public static bool IsRoot(string user) => UserOf(user) is "root" || IdOf(user) == 0;

    /// <summary>Fills in the image's user where the spec has none.</summary>
    public static string Complete(string user, string ofImage)
    {
        if (HasOnlyGroup(user))
            return (UserOf(ofImage) is { Length: > 0 } name ? name : "0") + user[1..];
        return user.Length > 0 ? user : ofImage;
    }

    /// <param name="user">the result of <see cref="Complete"/></param>
    /// <returns>why the user may be root, or null</returns>
    public static string? RootProblem(string user)
    {
        if (UserOf(user).Length == 0 || IsRoot(user))
            return "the container would run as root";
        return IdOf(user) is null ? $"user {UserOf(user)} is not numeric, so it could be root" : null;
    }

    private static uint? IdOf(string user) =>
        uint.TryParse(UserOf(user), NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : null;
}
