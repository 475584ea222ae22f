-- Casts to the type whose name a constant expression gives.
CREATE OR REPLACE TEMP MACRO dialect_cast(x, type_name) AS cast_to_type(x,
    json_transform('null', to_json(dialect_constant(replace(type_name, '"NULL"', 'INTEGER')))::VARCHAR));

CREATE OR REPLACE TEMP MACRO dialect_constant(text) AS text;
