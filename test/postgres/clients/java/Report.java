import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;

/** Usage: java Report.java URL */
public class Report {
  public static void main(String[] args) throws SQLException {
    try (HikariDataSource pool = new HikariDataSource()) {
      pool.setJdbcUrl(args[0]);
      try (Connection connection = pool.getConnection()) {
        System.out.println(connection.isValid(0) + " " + connection.getCatalog() + " " + connection.getSchema());
        describe(connection.getMetaData());
        query(connection);
      }
    }
  }

  static void describe(DatabaseMetaData database) throws SQLException {
    System.out.println(database.getDatabaseProductName() + " " + database.getDatabaseMajorVersion());
    print("catalogs", database.getCatalogs(), "TABLE_CAT");
    print("schemas", database.getSchemas(), "TABLE_SCHEM");
    print("tables", database.getTables(null, null, "%", new String[] {"TABLE"}), "TABLE_SCHEM", "TABLE_NAME");
    print("columns", database.getColumns(null, "public", "trips", "%"), "COLUMN_NAME", "TYPE_NAME");
    print("fare", database.getColumns(null, "public", "tr_ps", "fare"), "DATA_TYPE", "COLUMN_SIZE", "DECIMAL_DIGITS");

    print("primary keys", database.getPrimaryKeys(null, "public", "trips"), "COLUMN_NAME");
    print("foreign keys", database.getImportedKeys(null, "public", "trips"), "FK_NAME");
    print("indexes", database.getIndexInfo(null, "public", "trips", false, true), "INDEX_NAME");
    print("functions", database.getFunctions(null, "public", "%"), "FUNCTION_NAME");
    print("procedures", database.getProcedures(null, "public", "%"), "PROCEDURE_NAME");

    boolean hasBigint = false;
    for (ResultSet types = database.getTypeInfo(); types.next(); ) {
      hasBigint |= types.getString("TYPE_NAME").equals("int8");
    }
    System.out.println(hasBigint + " " + database.getMaxColumnNameLength() + " " + !database.getSQLKeywords().isEmpty());
  }

  static void query(Connection connection) throws SQLException {
    String sql = "SELECT id, km, fare, started, stops, driver FROM trips WHERE city = ? AND started > ? ORDER BY id";
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setString(1, "Oslo");
      statement.setObject(2, OffsetDateTime.parse("2027-01-01T00:00Z"));

      // After five runs, the driver names the statement and asks for binary values.
      for (int run = 1; run <= 7; run++) {
        ResultSet rows = statement.executeQuery();
        rows.next();
        if (run == 1 || run == 7) {
          printTrip(rows);
        }
      }
    }
  }

  static void printTrip(ResultSet row) throws SQLException {
    ResultSetMetaData columns = row.getMetaData();
    String[] stops = (String[]) row.getArray("stops").getArray();
    System.out.println(row.getLong("id") + " " + row.getDouble("km") + " " + row.getBigDecimal("fare") + " "
        + row.getObject("started", OffsetDateTime.class) + " " + String.join("+", stops) + " " + row.getObject("driver")
        + " " + columns.getColumnTypeName(6));
  }

  /** Sorts the rows, because the order of a table's columns depends on when the table was first copied. */
  static void print(String title, ResultSet rows, String... columns) throws SQLException {
    List<String> all = new ArrayList<>();
    while (rows.next()) {
      StringJoiner row = new StringJoiner("/");
      for (String column : columns) {
        row.add(rows.getString(column));
      }
      all.add(" " + row);
    }
    all.sort(null);
    System.out.println(title + ":" + String.join("", all));
  }
}
